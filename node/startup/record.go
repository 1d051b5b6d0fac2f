package startup

import (
	"context"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/members"
)

// HasEntries reports whether any of the states has an entry.
func HasEntries(states ...*saved.Map) bool {
	for _, m := range states {
		for range m.Values().All() {
			return true
		}
	}
	return false
}

// comparedPeers is the number of peers, besides the seeds, with which a node compares its limit secret.
const comparedPeers = 8

// CompareLimitSecrets exchanges the limit secret with the seeds and a few peers.
func CompareLimitSecrets(ctx context.Context, mesh *gossip.Mesh) {
	mesh.Push(limits.StateName)
	mesh.Fetch(ctx, limits.StateName, comparedPeers)
}

// NoteIfAlone tells the record if nothing shows that this node has been part of a mesh. The states must be loaded.
func NoteIfAlone(record *meshrecord.Record, dir *datadir.Dir, hasTenantOrSecret bool) {
	if len(members.SavedPeers(dir)) == 0 && !hasTenantOrSecret {
		record.MarkAlone()
	}
}
