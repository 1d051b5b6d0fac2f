package node

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Ready reports whether this node should get requests, and why not. It may be called before Run.
func (n *Node) Ready() (ok bool, why string) {
	switch {
	case !isClosed(n.opened):
		return false, string(roster.Starting) + ": opening its ports"
	case n.availability == nil:
		return false, string(roster.Starting) + ": it could not open its ports"
	}
	return n.availability.Ready()
}

// Drain takes this node out of rotation: it is not ready, tells the mesh, and closes each
// connection after the next response. It still serves all requests that arrive.
func (n *Node) Drain() { n.availability.Drain() }

// Undrain puts this node into rotation again.
func (n *Node) Undrain() {
	// The error is logged, and the status shows that the drain is still kept.
	_ = n.availability.Rotate(roster.DrainRequest{})
}

// SetWeight changes this node's capacity relative to others until it restarts. It returns an
// *api.Problem if weight is not between 1 and 65535.
func (n *Node) SetWeight(weight int) error { return n.availability.SetWeight(weight) }

// Rotate drains or undrains a node of the mesh and returns its new state. Errors for the user
// are of type *api.Problem.
func (n *Node) Rotate(ctx context.Context, name string, drain bool, by string) (api.Node, error) {
	return n.rotate(ctx, name, roster.DrainRequest{Drain: drain, By: by})
}

// KeepDrained implements admin.DrainKeeper.
func (n *Node) KeepDrained(ctx context.Context, name, by string) (api.Node, error) {
	return n.rotate(ctx, name, roster.DrainRequest{Drain: true, Keep: true, By: by})
}

func (n *Node) rotate(ctx context.Context, name string, ask roster.DrainRequest) (api.Node, error) {
	if name == n.self.Config.Node.Name {
		if err := n.availability.Rotate(ask); err != nil {
			return api.Node{}, api.NewProblem(http.StatusConflict, "%s: %v", name, err)
		}
		return n.Status().Node, nil
	}
	report, isKept, err := n.availability.RequestRotation(ctx, name, ask)
	if err != nil {
		return api.Node{}, err
	}
	node := apiNode(report)
	node.DrainKept = isKept
	return node, nil
}
