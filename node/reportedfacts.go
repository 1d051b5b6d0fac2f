package node

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/doctor"
)

// reportedFacts returns the facts of this node for the doctor of another one. In a large mesh only the reporters of each
// region probe all others: a thousand nodes would send a million packets, and lists as long.
func (n *Node) reportedFacts() (f doctor.Facts) {
	traffic := trafficHistory(n.observability.traffic) // before the facts, whose clock is read last
	table := n.routes.Table()
	for i := range traffic {
		rule := table.Rule(traffic[i].Route)
		traffic[i].TCP = rule != nil && rule.TCP
	}
	if n.members.MeasuresPeers(n.mesh.Members()) {
		n.reach.Refresh(context.Background())
		f = n.factsWith(n.reach.States(time.Now()))
	} else {
		f = n.factsWith(nil)
		f.Members = slices.DeleteFunc(f.Members, func(m doctor.Member) bool { return m.Status == api.MemberAlive })
	}
	f.Traffic = slices.DeleteFunc(traffic, func(t doctor.Traffic) bool { return n.features.diverts(table.Rule(t.Route)) })
	return f
}
