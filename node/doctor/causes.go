package doctor

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

const (
	// minServices is the number of services from which their common trouble is no coincidence.
	minServices = 3
	// together is the longest gap between the starts of problems with one cause. Health checks and quiet routes need
	// that long to show a fault.
	together = 45 * time.Second
)

// The kinds of trouble that several services can have in common. Each is also the code of such an incident.
const (
	servicesFailing    = "services_failing"
	servicesSlow       = "services_slow"
	endpointsUnhealthy = "endpoints_unhealthy"
)

// trouble has the findings with one cause.
type trouble struct {
	findings []api.Finding  // problems before notes, and otherwise in the order of the checks
	failing  []*routeShares // the routes with a high share of failed requests
	slow     []*routeShares
	rejected []*routeShares // the routes whose requests are rejected since a change
	rescued  []*routeShares // the routes that had an outage before their requests went to other endpoints

	// unserved has the services of t whose requests fail, even if another trouble has the findings about that.
	unserved []string

	lostRegion string // set if the loss of this region is the cause
}

func (t *trouble) absorb(other *trouble) {
	t.findings = append(t.findings, other.findings...)
	t.failing = append(t.failing, other.failing...)
	t.slow = append(t.slow, other.slow...)
	t.rejected = append(t.rejected, other.rejected...)
	t.rescued = append(t.rescued, other.rescued...)
}

// withOutage returns the routes that show when and how the requests of t have failed.
func (t *trouble) withOutage() []*routeShares {
	if len(t.failing) > 0 {
		return t.failing
	}
	return t.rescued
}

func (t *trouble) affectsRequests() bool { return len(t.failing)+len(t.slow) > 0 }

func (t *trouble) has(codes ...string) bool {
	return slices.ContainsFunc(t.findings, func(f api.Finding) bool { return slices.Contains(codes, f.Code) })
}

// kind returns what is wrong with the services of t. It is empty if t has a cause of its own.
func (t *trouble) kind() string {
	switch {
	case t.lostRegion != "" || len(t.services()) == 0 || t.has(api.FindingHarmfulChange, "node_shedding"):
		return ""
	case t.has(api.FindingRequestsFailing, "region_failing", "upstream_down"),
		t.has("upstream_overloaded", "endpoint_hanging", requestsHanging):
		return servicesFailing
	case t.has("upstream_slow"):
		return servicesSlow
	case t.has("endpoint_unhealthy"):
		return endpointsUnhealthy
	}
	return ""
}

// services returns the names of the upstreams that t concerns.
func (t *trouble) services() []string {
	names := map[string]bool{}
	for _, f := range t.findings {
		names[f.Upstream] = true
	}
	for _, route := range t.failing {
		names[route.failedUpstream()] = true
	}
	delete(names, "")
	return slices.Sorted(maps.Keys(names))
}

// failedUpstream returns the upstream whose requests fail. It is empty if the gateway fails them before it chooses one.
func (s *routeShares) failedUpstream() string { return commonestFailure(s).Upstream }

// regions returns where t occurs. An unhealthy endpoint among healthy endpoints counts only if there is nothing else.
func (t *trouble) regions() []string {
	if t.lostRegion != "" {
		return []string{t.lostRegion}
	}
	regions := failedRegions(t.failing)
	if len(t.failing) == 0 {
		regions = slowRegions(t.slow)
	}
	hasOnlySpares := t.kind() == endpointsUnhealthy
	for _, f := range t.findings {
		if f.Region != "" && (hasOnlySpares || f.Code != "endpoint_unhealthy") {
			regions = append(regions, f.Region)
		}
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// began returns when the requests began to fail, or else when the first finding began. It is zero if that is unknown.
func (t *trouble) began(now time.Time) (first time.Time) {
	first = t.failoverBegan()
	for _, route := range t.withOutage() {
		if route.Outage.Age > 0 {
			first = earlier(first, now.Add(-route.Outage.Age))
		}
	}
	if !first.IsZero() || t.kind() == servicesSlow {
		return first
	}
	for _, f := range t.findings {
		first = earlier(first, f.Since)
	}
	return first
}

// failoverBegan returns since when the only region of t has been failing, or zero. After a failover, only the tests of
// that region fail, and they are too few to show when the outage began.
func (t *trouble) failoverBegan() (first time.Time) {
	if !t.has("region_failing") || len(t.regions()) != 1 {
		return time.Time{}
	}
	for _, f := range t.findings {
		if f.Code == "region_failing" || f.Code == "upstream_down" {
			first = earlier(first, f.Since)
		}
	}
	return first
}

// earlier returns the earlier of two times. The zero time means that a time is unknown.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// areClose reports whether two problems may have begun together. An unknown time is close to any other.
func areClose(a, b time.Time) bool { return a.IsZero() || b.IsZero() || a.Sub(b).Abs() <= together }

// troubles groups the problems of all checks, and the notes that show their effects, by their cause.
func (r Survey) troubles(checks []api.Check, routes []*routeShares) []*trouble {
	lost := r.lostRegions(checks)
	sorter := newTroubleSorter(r, routes)
	found := problemsAndEffects(checks)
	for _, f := range found {
		sorter.link(f)
	}
	for _, f := range found {
		if !lost.claimFinding(f) {
			sorter.add(f)
		}
	}
	rest := slices.DeleteFunc(sorter.all, lost.claimTrouble)
	all := append(lost.troubles(), r.mergeServices(rest)...)
	markUnserved(all, routes)
	return all
}

func markUnserved(all []*trouble, routes []*routeShares) {
	isUnserved := map[string]bool{}
	for _, route := range routes {
		_, isFailing := route.Failing()
		if isFailing && route.FailureRate() > 0 {
			isUnserved[cmp.Or(route.failedUpstream(), route.Upstream)] = true
		}
	}
	for _, t := range all {
		t.unserved = slices.DeleteFunc(t.services(), func(name string) bool { return !isUnserved[name] })
	}
}

// problemsAndEffects returns all problems, followed by the findings that are notes only because a problem explains them.
func problemsAndEffects(checks []api.Check) (all []api.Finding) {
	for _, c := range checks {
		all = append(all, c.Findings...)
	}
	if len(all) == 0 {
		return nil
	}
	for _, c := range checks {
		for _, f := range c.Notes {
			isAboutUpstream := c.Name == api.CheckUpstreams && f.Upstream != "" && f.Code != requestsHanging
			if isAboutUpstream || f.Code == api.FindingRequestsFailing || f.Code == "upstream_slow" {
				all = append(all, f)
			}
		}
	}
	return all
}

// troubleSorter puts the findings about one service, or about one harmful change, into one trouble.
type troubleSorter struct {
	survey  Survey
	routes  map[string]*routeShares
	outages map[string][]*routeShares // the routes with a recent outage, by upstream
	keys    map[string]string         // the key of the trouble that explains an upstream, if that is not its own
	byKey   map[string]*trouble
	all     []*trouble
}

func newTroubleSorter(r Survey, routes []*routeShares) *troubleSorter {
	s := &troubleSorter{
		survey:  r,
		routes:  map[string]*routeShares{},
		outages: map[string][]*routeShares{},
		keys:    map[string]string{},
		byKey:   map[string]*trouble{},
	}
	for _, route := range routes {
		s.routes[route.Name] = route
		if route.Outage.Failed >= trend.MinRequests {
			s.outages[route.Upstream] = append(s.outages[route.Upstream], route)
		}
	}
	return s
}

func (s *troubleSorter) routesOf(f api.Finding) (routes []*routeShares) {
	for _, name := range f.Routes {
		if route := s.routes[name]; route != nil {
			routes = append(routes, route)
		}
	}
	return routes
}

// link assigns upstreams to the change that has broken them, or to the first upstream with the same failing endpoint.
func (s *troubleSorter) link(f api.Finding) {
	for _, route := range s.routesOf(f) {
		hasWorked := route.isBlamed(trend.Failed) && route.harm.Before[trend.All] > 0
		isBroken := f.Code == api.FindingHarmfulChange && hasWorked
		if !isBroken && f.Code != api.FindingRequestsFailing {
			continue
		}
		if upstream := route.failedUpstream(); upstream != "" && s.keys[upstream] == "" {
			s.keys[upstream] = s.keyOf(f)
		}
	}
}

// keyOf identifies the trouble of a finding. It is empty if the finding stands alone.
func (s *troubleSorter) keyOf(f api.Finding) string {
	const shedding = "shedding"
	switch f.Code {
	case api.FindingHarmfulChange:
		return "change " + f.Change
	case "node_shedding":
		return shedding
	}
	routes := s.routesOf(f)
	kind := trend.Failed
	if f.Code == "upstream_slow" {
		kind = trend.Slow
	}
	if i := slices.IndexFunc(routes, func(route *routeShares) bool { return route.isBlamed(kind) }); i >= 0 {
		return "change " + routes[i].harm.Version
	}
	isOverloaded := len(routes) > 0 && commonestFailure(routes...).Error == "overloaded"
	switch {
	case isOverloaded && s.survey.areShedding(f.Nodes):
		return shedding
	case f.Upstream != "":
		return cmp.Or(s.keys[f.Upstream], "upstream "+f.Upstream)
	}
	return ""
}

func (s *troubleSorter) add(f api.Finding) {
	key := s.keyOf(f)
	t := s.byKey[key]
	if t == nil || key == "" {
		t = new(trouble)
		s.byKey[key] = t
		s.all = append(s.all, t)
	}
	t.findings = append(t.findings, f)
	if f.Code == "region_failing" {
		t.rescued = append(t.rescued, s.outages[f.Upstream]...)
	}
	isChange := f.Code == api.FindingHarmfulChange
	for _, route := range s.routesOf(f) {
		list := &t.failing
		switch {
		case f.Code == "upstream_slow" || (isChange && route.isBlamed(trend.Slow)):
			list = &t.slow
		case isChange && route.isBlamed(trend.Rejected):
			list = &t.rejected
		}
		if !slices.Contains(*list, route) {
			*list = append(*list, route)
		}
	}
}

// cluster has the services whose trouble is of one kind and has one symptom, and began together in one place.
type cluster struct {
	kind     string
	symptom  symptom
	region   string // empty for several regions
	began    time.Time
	members  []*trouble
	services int
}

// resembles reports whether the services of two clusters began to have the same trouble together, wherever that was.
func (c *cluster) resembles(other *cluster) bool {
	if c.kind == "" || c.kind != other.kind {
		return false
	}
	return c.symptom.resembles(other.symptom) && areClose(c.began, other.began)
}

// mergeServices returns the troubles, with one trouble for many services that began to have the same trouble together.
func (r Survey) mergeServices(troubles []*trouble) (all []*trouble) {
	clusters := r.clusters(troubles)
	for _, wide := range clusters {
		if wide.kind == "" || wide.region != "" || wide.services < minServices {
			continue
		}
		// If services fail everywhere, those with requests in only one region seem to fail only there.
		for _, c := range clusters {
			isVisible := slices.ContainsFunc(c.members, (*trouble).affectsRequests)
			if c.region != "" && isVisible && c.resembles(wide) {
				wide.symptom = cmp.Or(wide.symptom, c.symptom)
				wide.members = append(wide.members, c.members...)
				c.members = nil
			}
		}
	}
	for _, c := range clusters {
		if c.services < minServices || len(c.members) < 2 {
			all = append(all, c.members...)
			continue
		}
		merged := new(trouble)
		for _, t := range c.members {
			merged.absorb(t)
		}
		all = append(all, merged)
	}
	return all
}

// clusters sorts troubles by their kind, symptom, place and start. A trouble without a kind is alone in its cluster.
func (r Survey) clusters(troubles []*trouble) (all []*cluster) {
	for _, t := range troubles {
		own := &cluster{kind: t.kind(), symptom: t.symptom(), began: t.began(r.Now)}
		if regions := t.regions(); len(regions) == 1 {
			own.region = regions[0]
		}
		i := slices.IndexFunc(all, func(c *cluster) bool { return c.region == own.region && c.resembles(own) })
		if i < 0 {
			i = len(all)
			all = append(all, own)
		}
		c := all[i]
		c.symptom = cmp.Or(c.symptom, own.symptom)
		c.began = earlier(c.began, own.began)
		c.members = append(c.members, t)
		c.services += len(t.services())
	}
	return all
}
