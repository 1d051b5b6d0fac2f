package members

import (
	"context"
	"encoding/json"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members/calls"
)

// Part returns what the member list adds to a node. The reports describe running nodes, so they are not saved.
func (m *List) Part(self *local.Node, mesh *gossip.Mesh, tallies *Tallies) part.Part {
	sendTally := func(node string, message []byte) { mesh.SendDatagram(node, StateName, message) }
	return part.Part{
		Name: "members",
		States: []saved.Row{{
			Name:        StateName,
			State:       m.Roster,
			Receive:     tallies.Receive,
			BeforeReady: true, // a node can't answer for a limit until it knows the other nodes
			Backup:      saved.NotBackedUp,
		}},
		Run: part.Together(
			func(ctx context.Context) { tallies.Run(ctx, self.Identity.ID, m, sendTally) },
			func(ctx context.Context) { WarnIsolated(ctx, mesh, self.Log) },
			func(ctx context.Context) { LogUnsupported(ctx, m, self.Log) },
			func(ctx context.Context) {
				loop.Every(ctx, time.Second, func(time.Time) { MarkStopped(mesh, m, self.Log) })
			},
		),
	}
}

// Part returns what listing and removing failed members adds to a node.
func (f Failed) Part() part.Part {
	return part.Part{
		Name: "failed-members",
		Services: map[string]part.Service{
			FailedService: func([]byte) ([]byte, error) { return json.Marshal(f.Own()) },
			ForgetService: f.ServeForget,
		},
		Calls: f.Calls(),
	}
}

// Part returns what the gossip keys add to a node.
func (g *Keys) Part(self *local.Node, mesh *gossip.Mesh) part.Part {
	return part.Part{
		Name:     "gossip-keys",
		Services: map[string]part.Service{KeysService: g.Serve, RemoveKeyService: g.ServeRemove},
		Calls:    g.Calls(),
		Run: part.Together(
			func(ctx context.Context) { g.SaveUsage(ctx, self.Now) },
			func(ctx context.Context) { WatchInitialKeyring(ctx, self, mesh) },
		),
		Findings: func() []api.Finding { return InitialKeyringFindings(InitialKeyringProblem(self, mesh)) },
	}
}

// Part returns the service that makes calls on behalf of another node's CallAll.
func (c *Caller) Part() part.Part {
	relay := func(request []byte) ([]byte, error) { return calls.ServeRelay(request, c.now, c.mesh.Call) }
	return part.Part{Name: "relay", Services: map[string]part.Service{calls.RelayService: relay}}
}
