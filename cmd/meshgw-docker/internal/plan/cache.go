package plan

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// Cache keeps the decoded labels of the previous plan, because decoding is most of a plan's cost and labels rarely
// change. The zero value is empty. It is not safe for concurrent use.
type Cache struct{ previous, current map[labelTexts]decoded }

type labelTexts struct{ name, hosts, route, upstream string }

// decoded has a service's route and upstream. Plans share what these point to, so it must not be modified.
type decoded struct {
	route                 routetable.Route
	upstream              routetable.Upstream
	routeErr, upstreamErr error
	digest                string // a digest of the route, and of the protocol that the container speaks
}

// beginPlan forgets the labels that the last plan has not used.
func (c *Cache) beginPlan() {
	c.previous = c.current
	c.current = map[labelTexts]decoded{}
}

func (c *Cache) decode(name string, hosts []string, labels map[string]string) decoded {
	key := labelTexts{name, labels[LabelHosts], labels[labelRoute], labels[labelUpstream]}
	d, ok := c.current[key]
	if !ok {
		d, ok = c.previous[key]
	}
	if !ok {
		d.route, d.routeErr = decodeRoute(key.route, name, hosts)
		d.upstream, d.upstreamErr = decodeUpstream(key.upstream, name)
		shared := d.route // without the names, which differ between hosts
		shared.Name = ""
		shared.Upstream = ""
		shared.ResponseHeaders = nil // these headers do not decide which requests reach the container
		shared.Hosts = slices.Sorted(slices.Values(hosts))
		d.digest = Digest(shared, scheme(&d.upstream), d.upstream.Protocol)
	}
	c.current[key] = d
	return d
}
