package node

import (
	"context"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/envoys"
)

// newEnvoys has to be called after the mesh is created.
func newEnvoys(n *Node) *envoys.Envoys {
	saved, err := n.self.Dir.Read(envoys.File)
	if err != nil {
		n.self.Log.Warn().Err(err).Msg("commands do not wait for this node's Envoys until they are reported again")
	}
	return envoys.New(envoys.Config{
		Nodes: func() (all []envoys.Node) {
			for _, info := range n.members.All() {
				m := info.Member
				if info.Report.HasEnvoys && (m.Status == api.MemberAlive || m.Status == api.MemberFailed) {
					all = append(all, envoys.Node{Name: m.Name, FailedAt: m.Failed})
				}
			}
			return all
		},
		Announce: func(hasReports bool) { n.report.SetHasEnvoys(hasReports) },
		Call:     n.calls.CallWithDetour,
		Table:    n.routes.Table,
		Enforce:  n.publishTables,
		Saved:    saved,
		Save:     func(data []byte) { n.self.Dir.Note(envoys.File, data) },
	})
}

// handOverEnvoys keeps this node's Envoys known after it has left. It prefers the nodes that are already asked for Envoys.
func (n *Node) handOverEnvoys(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	self := n.self.Config.Node.Name
	var asked, others []string
	for _, info := range n.members.All() {
		switch m := info.Member; {
		case m.Name == self || m.Status != api.MemberAlive:
		case info.Report.HasEnvoys:
			asked = append(asked, m.Name)
		default:
			others = append(others, m.Name)
		}
	}
	if err := n.envoys.HandOver(ctx, self, slices.Concat(asked, others)); err != nil {
		n.self.Log.Warn().
			Err(err).
			Msg("no other node has taken over this node's Envoys: commands do not wait for them until they reconnect")
	}
}

// AwaitEnvoys implements admin.Node.
func (n *Node) AwaitEnvoys(ctx context.Context) (late []string) { return n.envoys.Await(ctx) }
