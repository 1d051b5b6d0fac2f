package status

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/routetable"
)

// upstreams returns the upstreams of the data plane with their endpoints, and what the live
// nodes report about each.
func (rep *Reporter) upstreams() []api.Upstream {
	all := make([]api.Upstream, 0, len(rep.Routes.Table().CompiledUpstreams()))
	for u := range rep.eachUpstream(rep.RegionLinks.Closed()) {
		u.Endpoints = slices.Clone(u.Endpoints)
		all = append(all, u)
	}
	return all
}

// eachUpstream is like upstreams, but yields one upstream at a time. Its Endpoints are valid only until the next
// upstream is yielded. closed lists the regions that cannot take over.
func (rep *Reporter) eachUpstream(closed []doctor.ClosedRegion) iter.Seq[api.Upstream] {
	return func(yield func(api.Upstream) bool) {
		table := rep.Routes.Table()
		routed := routedServices(table)
		details := rep.endpointDetails()
		endpoints := []api.Endpoint{}
		for d, statuses := range rep.Plane.EachUpstream {
			u := api.Upstream{Name: d.Upstream, Refused: d.Refused, Moving: d.HasMoves, Regions: []api.RegionShare{}}
			for _, r := range d.Regions {
				u.Regions = append(u.Regions, api.RegionShare(r))
			}
			service := table.CompiledUpstream(d.Upstream)
			u.TCP = service != nil && service.Protocol == routetable.TCP
			if routed[service] {
				u.Alone = cmp.Or(service.Spec.NoFailoverReason(), regions.NoFailoverReason(otherRegions(d), closed))
			}
			endpoints = endpoints[:0]
			for _, e := range statuses {
				u.Pending = e.Pending
				endpoints = append(endpoints, details.apiEndpoint(e))
			}
			if service != nil && service.IsStrict() {
				markStandby(endpoints)
			}
			u.Endpoints = endpoints
			MarkTrouble(&u)
			if !yield(u) {
				return
			}
		}
	}
}

// routedServices returns the upstreams that a route sends requests to.
func routedServices(table *routetable.Table) map[*routetable.CompiledUpstream]bool {
	routed := make(map[*routetable.CompiledUpstream]bool, len(table.CompiledUpstreams()))
	for _, rule := range table.CompiledRoutes() {
		for _, target := range rule.Targets {
			routed[target.Upstream] = true
		}
	}
	return routed
}

// endpointDetails is what the API adds to the data plane's status of endpoints.
type endpointDetails struct {
	verdicts  map[[2]string][]api.Verdict // by upstream and URL
	checks    addressChecks
	standby   map[string]dataplane.OnDemandStatus // by upstream
	addresses map[[3]string][]api.EndpointAddress // by upstream, URL and region
}

func (rep *Reporter) endpointDetails() endpointDetails {
	d := endpointDetails{
		standby:   map[string]dataplane.OnDemandStatus{},
		addresses: map[[3]string][]api.EndpointAddress{},
	}
	d.verdicts, d.checks = rep.verdicts()
	for _, s := range rep.Plane.OnDemand() {
		d.standby[s.Upstream] = s
	}
	for _, a := range rep.Plane.HostAddresses() {
		of := [3]string{a.Upstream, a.Endpoint, a.Region}
		d.addresses[of] = append(d.addresses[of], api.EndpointAddress{IP: a.IP, Healthy: a.Healthy})
	}
	return d
}

func (d endpointDetails) apiEndpoint(e dataplane.UpstreamStatus) api.Endpoint {
	if s, ok := d.standby[e.Upstream]; ok && s.State != dataplane.Running {
		e.State = s.State
		e.Since = s.Since
		e.Reason = s.Reason
	}
	endpoint := api.Endpoint{
		URL:           e.Endpoint,
		Region:        e.Region,
		Weight:        e.Weight,
		Backup:        e.Backup,
		SRVPriority:   e.Priority,
		SRVSpare:      e.IsSpare,
		Healthy:       e.State == "closed",
		State:         e.State,
		Since:         e.Since,
		Breaker:       "closed",
		Reason:        e.Reason,
		Inflight:      e.Inflight,
		KeepsSessions: e.KeepsSessions,
		Verdicts:      d.verdicts[[2]string{e.Upstream, e.Endpoint}],
		Addresses:     d.addresses[[3]string{e.Upstream, e.Endpoint, e.Region}],
	}
	endpoint.RuledOutBy, endpoint.Failure = splitReason(e.Reason)
	if len(endpoint.Addresses) == 0 {
		endpoint.FailingAddresses = d.checks.failing(e.Upstream, e.Endpoint)
	}
	// Such an endpoint gets requests, but none has succeeded yet.
	if e.Unreached && endpoint.Healthy {
		endpoint.Healthy = false
		endpoint.State = "unhealthy"
	}
	if e.State == "open" || e.State == "half_open" {
		endpoint.Breaker = e.State
	}
	return endpoint
}

// splitReason returns the parts of an endpoint's reason, so that clients of the API need not parse it.
func splitReason(text string) (ruledOutBy, failure string) {
	reason := failover.ParseReason(text)
	switch reason.Source {
	case failover.ByCheck:
		ruledOutBy = api.RuledOutByHealthCheck
	case failover.ByBreaker:
		ruledOutBy = api.RuledOutByBreaker
	}
	return ruledOutBy, reason.Failure
}

// stateStandby is the state of a replica: it answers a strict health check with a status or a text that says it is not
// the primary. That is no fault as long as another endpoint is in service.
const stateStandby = "standby"

func markStandby(endpoints []api.Endpoint) {
	if !slices.ContainsFunc(endpoints, isInService) {
		return
	}
	for i := range endpoints {
		e := &endpoints[i]
		if failover.ParseReason(e.Reason).IsWrongAnswer() {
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
func (rep *Reporter) verdicts() (map[[2]string][]api.Verdict, addressChecks) {
	all := map[[2]string][]api.Verdict{}
	checks := addressChecks{}
	for _, v := range rep.Members.All() {
		health := rep.Health.Of(v.Report.ID).Verdicts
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
