package node

import (
	"context"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/roster"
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
	_ = n.availability.Rotate(roster.DrainRequest{}) // the error is logged, and the status shows that the drain is still kept
}

// SetWeight changes this node's capacity relative to others until it restarts. It returns an
// *api.Problem if weight is not between 1 and 65535.
func (n *Node) SetWeight(weight int) error { return n.availability.SetWeight(weight) }

// SetClock shifts this node's wall clock by offset, to test a machine without time
// synchronization. This affects the time of edits, the validity of tokens and certificates,
// and long quotas. It returns an *api.Problem unless the node runs with --allow-chaos.
func (n *Node) SetClock(offset time.Duration) error { return n.self.setClock(offset) }

// GossipKeys implements admin.Keys.
func (n *Node) GossipKeys(ctx context.Context) (api.GossipKeys, error) {
	return n.keys.list(ctx)
}

// InstallKey implements admin.Keys.
func (n *Node) InstallKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	return n.keys.install(ctx, fingerprint, by)
}

// UseKey implements admin.Keys. It fails while a node lacks the key, because that node could
// no longer decrypt gossip, and while a node is unreachable, because it might return without
// the key.
func (n *Node) UseKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	return n.keys.use(ctx, fingerprint, by)
}

// RemoveKey implements admin.Keys. It fails while a node encrypts with the key, needs it for
// files, or is unreachable.
func (n *Node) RemoveKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	return n.keys.remove(ctx, fingerprint, by)
}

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
