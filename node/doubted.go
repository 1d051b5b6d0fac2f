package node

import "time"

// refutationTime is how long a gateway of another region stays in use after gossip has marked it as failed. A node that
// was cut off or paused can declare a live gateway failed, and the gateway needs a moment to refute that. The time is
// short, because the health reports of a gateway that has really left the mesh become stale.
const refutationTime = 3 * time.Second

// isDoubted reports whether a member has failed according to gossip, but still counts as a gateway.
func isDoubted(now time.Time, info memberInfo, ownRegion string) bool {
	return now.Sub(info.member.Failed) < refutationTime && info.report.Listen.Mesh != "" && info.report.Region != ownRegion
}

// hasDoubtEnded reports whether the last snapshot has a doubted gateway that no longer counts.
func (x *healthExchange) hasDoubtEnded(now time.Time) bool {
	for _, failedAt := range x.known.Doubted {
		if now.Sub(failedAt) >= refutationTime {
			return true
		}
	}
	return false
}
