package trials

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Part returns what trials add to a node. Their state describes running nodes, so it is not saved.
func (t *Trials) Part() part.Part {
	return part.Part{
		Name:   "trials",
		States: []saved.Row{{Name: StateName, State: t, Receive: t.Receive, Backup: saved.NotBackedUp}},
		Run:    t.Run,
	}
}
