package members

import (
	"cmp"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Describe returns a member as the admin API shows it.
func Describe(v Info) api.Member {
	return api.Member{
		Name:          v.Member.Name,
		Address:       v.Member.Addr,
		Region:        cmp.Or(v.Report.Region, v.Member.Region),
		Weight:        v.Report.Weight,
		Status:        v.Member.Status,
		RTTMillis:     RTTMillis(v.Member.RTT),
		RoutesVersion: v.Report.Routes.Version,
		RoutesDigest:  v.Report.Routes.Digest,
		Load:          DescribeLoad(v.Report.Load),
		Plain:         !v.Member.Node,
		FailedAt:      v.Member.Failed,
	}
}

// DescribeNode returns what a report says about its node.
func DescribeNode(r roster.Report) api.Node {
	node := api.Node{
		Name:    r.Name,
		Region:  r.Region,
		Zone:    r.Zone,
		Weight:  r.Weight,
		Version: r.Build,
		State:   string(r.Phase),
	}
	if r.StartedAt > 0 {
		node.StartedAt = time.UnixMilli(r.StartedAt).UTC()
	}
	return node
}

// DescribeLoad returns a node's load as the admin API shows it.
func DescribeLoad(l roster.Load) api.Load {
	return api.Load{CPU: l.CPU, Inflight: l.Inflight, RPS: l.RequestsPerSecond}
}

// RTTMillis returns a round-trip time in milliseconds, or nil if it is unknown.
func RTTMillis(d time.Duration) *float64 {
	if d == 0 {
		return nil
	}
	return new(float64(d.Microseconds()) / 1000)
}
