package confirm

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/api"
)

// Routes waits until nodes serve a version of the route table, or a newer version, and have saved it. status shows which
// version each node serves. save asks a node to save it.
func Routes(
	ctx context.Context,
	o api.WaitOptions,
	version uint64,
	status func() api.Status,
	save func(ctx context.Context, node string, version uint64) error,
) api.Wait {
	last := status()
	isSavedHere := save(ctx, last.Node.Name, version) == nil // so that it counts however short the wait is
	var served api.Wait
	var failures sync.Map // the last error of save, by node
	confirmed := Wait(ctx, o, Change{
		AwaitsJoins: true,
		Nodes: func() (nodes []Node) {
			last = status()
			served = last.Held(o.Wait, version)
			for _, m := range last.Awaited(o.Wait) {
				serves := m.Serves(version)
				isSaved := isSavedHere && m.Name == last.Node.Name
				nodes = append(
					nodes,
					Node{Name: m.Name, Confirmed: serves && isSaved, Behind: !serves, FailedAt: m.FailedAt},
				)
			}
			return nodes
		},
		Ask: func(ctx context.Context, node string) error {
			err := save(ctx, node, version)
			if err != nil {
				failures.Store(node, err.Error())
			}
			return err
		},
	})
	isConfirmed := func(n api.DriftNode) bool { return !slices.Contains(confirmed.Late, n.Name) }
	late := slices.DeleteFunc(served.Late, isConfirmed) // a node may fail after it has confirmed
	for _, m := range last.Members {
		if m.Serves(version) && slices.Contains(confirmed.Late, m.Name) {
			n := api.DriftNode{Name: m.Name, RoutesVersion: m.RoutesVersion, RoutesDigest: m.RoutesDigest}
			n.Reason = "it has not confirmed that the version is on its disk"
			if why, ok := failures.Load(m.Name); ok {
				n.Reason += fmt.Sprint(": ", why)
			}
			late = append(late, n)
		}
	}
	return api.Wait{Wanted: confirmed.Wanted, Held: confirmed.Held, Late: late}
}
