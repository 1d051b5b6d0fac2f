package node

import "time"

// Gossip marks a node as failed on the word of any other node, even of one that was itself cut off or paused. Failover
// therefore doubts the failure of a gateway in another region, and keeps using that gateway for a while. If the gateway
// is really lost, its link shows that.
const (
	// objectionTime is how long a live gateway usually needs to object. It applies even if the link is not in use.
	objectionTime = 2 * time.Second

	// longestDoubt applies while the link answers. A gateway that stays out of the mesh gets no changes and sends no
	// reports, and it may have been excluded on purpose.
	longestDoubt = 10 * time.Second
)

// isDoubted reports whether a member has failed according to gossip, but still counts as a gateway.
func (x *healthExchange) isDoubted(now time.Time, info memberInfo) bool {
	age := now.Sub(info.member.Failed)
	if info.member.Failed.IsZero() || age >= longestDoubt {
		return false
	}
	link := reachable(info.report.Listen.Mesh, info.member.Addr)
	if link == "" || info.report.Region == x.self().Region {
		return false
	}
	return age < objectionTime || x.linkAnswers(info.member.Name, link)
}

// hasDoubtEnded reports whether the last snapshot has a doubted gateway that no longer counts.
func (x *healthExchange) hasDoubtEnded(now time.Time) bool {
	if len(x.known.Doubted) == 0 {
		return false
	}
	for _, info := range x.members.all() {
		if x.known.Doubted[info.member.Name] && !x.isDoubted(now, info) {
			return true
		}
	}
	return false
}
