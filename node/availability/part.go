package availability

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/routes/drift"
)

// RotationState identifies the requests to drain a node in gossip.
const RotationState = "asks"

// Part returns what the requests to drain a node add to it. They describe running nodes, so they are not saved.
func (r *Rotation) Part() part.Part {
	return part.Part{
		Name:     "rotation",
		States:   []saved.Row{{Name: RotationState, State: r.Requests(), Backup: saved.NotBackedUp}},
		Services: map[string]part.Service{KeptDrainService: r.ServeKeptDrain},
	}
}

// Part returns what the manager adds to a node. self describes the node in the responses of the calls.
func (a *Manager) Part(self func() api.Node, differences *drift.Watch) part.Part {
	reportLoad := func(ctx context.Context) { a.ReportLoad(ctx, differences) }
	return part.Part{
		Name:     "availability",
		Calls:    a.Calls(self),
		Run:      part.Together(a.FollowRotationRequests, reportLoad),
		Findings: a.Findings,
	}
}
