package node

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/healthreason"
	"github.com/meshgw/meshgw/node/links"
	"github.com/meshgw/meshgw/routetable"
)

// EndpointTraffic implements admin.EndpointTrafficReports.
func (n *Node) EndpointTraffic(ctx context.Context, mesh bool, upstreams []string) (api.EndpointTraffic, error) {
	return n.endpointTraffic.EndpointTraffic(ctx, mesh, upstreams)
}

// upstreams returns the upstreams of the data plane with their endpoints, and what the live
// nodes report about each.
func (n *Node) upstreams() []api.Upstream {
	table := n.routes.Table()
	places := map[string]int{}
	routed := map[*routetable.Service]bool{}
	for _, rule := range table.Rules() {
		for _, target := range rule.Targets {
			routed[target.Upstream] = true
		}
	}
	verdicts, checks := n.verdicts()
	closed := n.regionLinks.Closed()
	splits := n.plane.RegionSplits()
	all := make([]api.Upstream, 0, len(splits))
	for _, d := range splits {
		u := api.Upstream{
			Name:      d.Upstream,
			Refused:   d.Refused,
			Regions:   []api.RegionShare{},
			Endpoints: []api.Endpoint{},
		}
		for _, r := range d.Regions {
			u.Regions = append(u.Regions, api.RegionShare(r))
		}
		service := table.Service(d.Upstream)
		u.TCP = service != nil && service.Protocol == routetable.TCP
		if routed[service] {
			u.Alone = cmp.Or(service.Spec.NoFailoverReason(), links.NoFailoverReason(otherRegions(d), closed))
		}
		places[d.Upstream] = len(all)
		all = append(all, u)
	}
	standby := map[string]dataplane.OnDemandStatus{}
	for _, s := range n.plane.OnDemand() {
		standby[s.Upstream] = s
	}
	addresses := map[[3]string][]api.EndpointAddress{}
	for _, a := range n.plane.HostAddresses() {
		of := [3]string{a.Upstream, a.Endpoint, a.Region}
		addresses[of] = append(addresses[of], api.EndpointAddress{IP: a.IP, Healthy: a.Healthy})
	}
	for _, e := range n.plane.Upstreams() {
		i, known := places[e.Upstream]
		if !known {
			continue // the table has changed meanwhile
		}
		if s, ok := standby[e.Upstream]; ok && s.State != dataplane.Running {
			e.State = s.State
			e.Since = s.Since
			e.Reason = s.Reason
		}
		endpoint := api.Endpoint{
			URL:           e.Endpoint,
			Region:        e.Region,
			Weight:        e.Weight,
			Backup:        e.Backup,
			Healthy:       e.State == "closed",
			State:         e.State,
			Since:         e.Since,
			Breaker:       "closed",
			Reason:        e.Reason,
			Inflight:      e.Inflight,
			KeepsSessions: e.KeepsSessions,
			Verdicts:      verdicts[[2]string{e.Upstream, e.Endpoint}],
			Addresses:     addresses[[3]string{e.Upstream, e.Endpoint, e.Region}],
		}
		endpoint.RuledOutBy, endpoint.Failure = splitReason(e.Reason)
		if len(endpoint.Addresses) == 0 {
			endpoint.FailingAddresses = checks.failing(e.Upstream, e.Endpoint)
		}
		// Such an endpoint gets requests, but none has succeeded yet.
		if e.Unreached && endpoint.Healthy {
			endpoint.Healthy = false
			endpoint.State = "unhealthy"
		}
		if e.State == "open" || e.State == "half_open" {
			endpoint.Breaker = e.State
		}
		all[i].Pending = e.Pending
		all[i].Endpoints = append(all[i].Endpoints, endpoint)
	}
	for _, u := range all {
		if service := table.Service(u.Name); service != nil && service.IsStrict() {
			markStandby(u.Endpoints)
		}
	}
	return all
}

// splitReason returns the parts of an endpoint's reason, so that clients of the API need not parse it.
func splitReason(text string) (ruledOutBy, failure string) {
	reason := healthreason.Parse(text)
	switch reason.Source {
	case healthreason.Check:
		ruledOutBy = api.RuledOutByHealthCheck
	case healthreason.Breaker:
		ruledOutBy = api.RuledOutByBreaker
	}
	return ruledOutBy, reason.Failure
}

// stateStandby is the state of a replica: it answers a strict health check with a status or a text that says it is not
// the primary. That is no fault as long as another endpoint is in service.
const stateStandby = "standby"

func markStandby(endpoints []api.Endpoint) {
	if !slices.ContainsFunc(endpoints, func(e api.Endpoint) bool { return e.Healthy && e.Weight > 0 }) {
		return
	}
	for i := range endpoints {
		e := &endpoints[i]
		if healthreason.Parse(e.Reason).IsWrongAnswer() {
			e.State = stateStandby
		}
	}
}

// otherRegions returns the other regions that the upstream can fail over to.
func otherRegions(d dataplane.RegionSplit) (regions []string) {
	for _, r := range d.Regions[1:] {
		regions = append(regions, r.Region)
	}
	return regions
}

// verdicts returns what the live nodes report about endpoints, by upstream and URL, sorted by
// node. If a URL has several addresses, only the verdict for all of them is kept, which comes
// last. The health checks of the single addresses are returned separately.
func (n *Node) verdicts() (map[[2]string][]api.Verdict, addressChecks) {
	all := map[[2]string][]api.Verdict{}
	checks := addressChecks{}
	for _, v := range n.members.All() {
		health := n.health.Of(v.Report.ID).Verdicts
		if !v.Alive() || v.Report.ID == "" || health.Incarnation != v.Report.Incarnation {
			continue
		}
		for _, verdict := range health.Verdicts {
			of := [2]string{verdict.Upstream, verdict.URL}
			if n := len(all[of]); n > 0 && all[of][n-1].Node == v.Report.Name {
				all[of] = all[of][:n-1]
			}
			all[of] = append(all[of], apiVerdict(v.Report.Name, verdict))
			checks.add(verdict)
		}
	}
	return all, checks
}

// addressChecks counts the health checks of the addresses of host names, by upstream and URL. Each
// count is the number of nodes whose check fails, less the number of nodes whose check passes.
type addressChecks map[[2]string]map[netip.Addr]int

func (c addressChecks) add(v failover.Verdict) {
	if v.Address == "" || v.Check == failover.CheckUnknown {
		return
	}
	ip, err := netip.ParseAddr(v.Address)
	if err != nil { // failover.AllAddresses
		return
	}
	of := [2]string{v.Upstream, v.URL}
	if c[of] == nil {
		c[of] = map[netip.Addr]int{}
	}
	if v.Check == failover.CheckDown {
		c[of][ip]++
	} else {
		c[of][ip]--
	}
}

// failing returns the sorted addresses of an endpoint that fail most of their checks.
func (c addressChecks) failing(upstream, url string) (addresses []netip.Addr) {
	for ip, count := range c[[2]string{upstream, url}] {
		if count > 0 {
			addresses = append(addresses, ip)
		}
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	return addresses
}

func apiVerdict(node string, v failover.Verdict) api.Verdict {
	breaker := "closed"
	if v.Open {
		breaker = "open"
	}
	return api.Verdict{
		Node:    node,
		Check:   v.Check.String(),
		Breaker: breaker,
		Since:   time.UnixMilli(v.Since).UTC(),
		Reason:  v.Reason,
	}
}
