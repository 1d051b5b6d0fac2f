package node

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/envoys"
)

// newEnvoys has to be called after the mesh is created.
func newEnvoys(n *Node) *envoys.Envoys {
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
	})
}

// AwaitEnvoys implements admin.Node.
func (n *Node) AwaitEnvoys(ctx context.Context) (late []string) { return n.envoys.Await(ctx) }
