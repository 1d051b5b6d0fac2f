package meshhealth

import (
	"time"

	"github.com/meshgw/meshgw/node/members"
)

// This file decides how long a gateway remains a member. The link monitor decides whether it is reachable meanwhile.

// refutationTime is how long a gateway of another region stays in use after gossip has marked it as failed. A node that
// was cut off or paused can declare a live gateway failed, and the gateway needs a moment to refute that. The time is
// short, because the health reports of a gateway that has really left the mesh become stale.
const refutationTime = 3 * time.Second

// mayRefuteFailure reports whether a member has failed according to gossip, but still counts as a gateway.
func mayRefuteFailure(now time.Time, info members.Info, ownRegion string) bool {
	return now.Sub(info.Member.Failed) < refutationTime &&
		info.Report.Listen.Mesh != "" &&
		info.Report.Region != ownRegion
}

// hasRefutationTimeEnded reports whether the last snapshot has a doubted gateway that no longer counts.
func (x *Exchange) hasRefutationTimeEnded(now time.Time) bool {
	for _, failedAt := range x.known.Doubted {
		if now.Sub(failedAt) >= refutationTime {
			return true
		}
	}
	return false
}
