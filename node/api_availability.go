package node

import (
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Ready reports whether this node should get requests, and why not. It may be called before Run.
func (n *Node) Ready() (ok bool, why string) {
	switch {
	case !loop.IsClosed(n.opened):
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
