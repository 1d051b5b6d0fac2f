package status

import (
	"github.com/meshgw/meshgw/node/doctor"
)

// unfinished returns the operations that were started and not completed, and other risks that are not visible in
// normal operation.
func (rep *Reporter) unfinished() doctor.Unfinished {
	u := doctor.Unfinished{ClosedWays: rep.RegionLinks.Closed(), ManyKeys: rep.Keys.ManySince()}
	for _, s := range rep.Gossip.KeyMismatches() {
		u.Strangers = append(u.Strangers, doctor.KeyStranger{
			IP:          s.IP,
			Since:       s.Since.UTC(),
			Certificate: s.Certificate,
		})
	}
	for _, e := range rep.Plane.Unanswered() {
		u.Unanswered = append(u.Unanswered, doctor.NoAnswer{
			Upstream: e.Upstream,
			Region:   e.Region,
			URL:      e.Endpoint,
			Clients:  e.Clients,
			Since:    e.Since.UTC(),
			InUse:    e.InUse,
		})
	}
	return u
}
