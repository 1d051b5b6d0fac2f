package bans

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// StateName identifies the bans in gossip.
const StateName = "bans"

// Part returns what the bans add to a node. A change waits for the nodes of mesh, and for the Envoys.
func (b *Bans) Part(mesh confirm.Mesh, envoys confirm.Envoys) part.Part {
	return part.Part{
		Name:     "bans",
		States:   []saved.Row{{Name: StateName, State: b, File: b.file, BeforeReady: true, Backup: saved.BackedUp}},
		Services: map[string]part.Service{ConfirmService: b.ServeConfirm},
		Calls:    b.Calls(mesh, envoys),
		Run:      b.Run,
	}
}
