package live

import (
	"time"

	"github.com/meshgw/meshgw/failover"
)

// Mesh is what this node knows of the other nodes at one moment. It is never modified.
type Mesh struct {
	View      *failover.View           // nodes are identified by name
	RoundTrip map[string]time.Duration // the round-trip time to the nearest node of each other region
	Links     map[string]string        // by node: host:port of the listener for other gateways, if it has one
	Trials    map[string]string        // by node: Trial.Ref of the table on trial that it has, if any
	// Words changes whenever the nodes or their reports on endpoints change. It is only compared.
	Words uint64

	// Doubted has the gateways that gossip has just marked as failed, with the time of that failure. They may still
	// refute it, so Links and ViewWithDoubted include them. ViewWithDoubted is nil if there are none.
	Doubted         map[string]time.Time
	ViewWithDoubted *failover.View

	// LostRegions has the regions in which nodes have failed and no node is alive.
	LostRegions map[string]bool
}

// viewFor returns the nodes that count for an upstream. A doubted gateway is of no use to a direct upstream, and a strict
// upstream must not rely on its health reports.
func (m *Mesh) viewFor(u *Upstream) *failover.View {
	if m.ViewWithDoubted == nil || u.Direct || u.IsStrict() {
		return m.View
	}
	return m.ViewWithDoubted
}
