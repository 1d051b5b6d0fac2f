package node

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/doctor"
)

// reportedFacts returns the facts of this node for the doctor of another one. In a large mesh only the reporters of each
// region probe all others: a thousand nodes would send a million packets, and lists as long.
func (n *Node) reportedFacts() doctor.Facts {
	if n.members.measuresPeers(n.mesh.Members()) {
		return n.factsWith(n.reachability.probe(n.mesh))
	}
	f := n.factsWith(nil)
	f.Members = slices.DeleteFunc(f.Members, func(m doctor.Member) bool { return m.Status == api.MemberAlive })
	return f
}
