package feature

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
)

// Confirm calls a service of all nodes, after this node has made a change. It returns the number of nodes that have
// answered without an error, and the names of the other nodes. This node always counts as confirmed.
//
// If o.Wait is empty, Confirm calls each node once. Otherwise it repeats the calls as confirm.Wait does, and the service
// must be idempotent.
func (h *Host) Confirm(
	ctx context.Context,
	o api.WaitOptions,
	service string,
	request []byte,
) (confirmed int, unconfirmed []string) {
	ctx, cancel := confirm.WithTimeout(ctx, o)
	defer cancel()
	answers := h.Mesh.CallAll(ctx, service, request) // uses relays in a large mesh
	if o.Wait == "" {
		cancel() // Wait then only counts
	}
	result := confirm.Wait(ctx, o, confirm.Change{
		Nodes: func() (nodes []confirm.Node) {
			for _, n := range h.Mesh.Nodes() {
				_, hasAnswered := answers[n.Name]
				nodes = append(
					nodes,
					confirm.Node{Name: n.Name, Confirmed: hasAnswered || n.Name == h.Node, FailedAt: n.FailedAt},
				)
			}
			return nodes
		},
		Ask: func(ctx context.Context, node string) error {
			_, err := h.Mesh.Call(ctx, node, service, request)
			return err
		},
	})
	return result.Held, append(unconfirmed, result.Late...)
}
