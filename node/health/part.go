package health

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Part returns what the health reports add to a node. They describe running nodes, so they are not saved.
func (h *State) Part() part.Part {
	return part.Part{
		Name:   "health",
		States: []saved.Row{{Name: StateName, State: h, Receive: h.ReceiveHeartbeat, Backup: saved.NotBackedUp}},
	}
}
