package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// This file says which keys each action can use. Validation and the inheritance of defaults both depend on it.

// UnusableDefaults returns the inherited fields that do not fit the route, such as timeouts or error_pages[1]. r has
// been merged with the defaults of its file, and isOwn reports whether the route itself has a key.
func (r *Route) UnusableDefaults(isOwn func(key string) bool) []string {
	fields := r.displacedActions(isOwn)
	keeps := func(key string) bool { return !slices.Contains(fields, key) }
	hasUpstream := r.Upstream != "" && keeps("upstream")
	splitsToUpstream := keeps("split") && slices.ContainsFunc(r.Split, func(s Split) bool { return s.Upstream != "" })
	mapsTenants := r.tenantAction() != "" && keeps(r.tenantAction())
	splitsTenants := r.RoutesByTenant() && r.Split != nil && keeps("split")
	if r.Redirect != nil && keeps("redirect") {
		fields = append(fields, "compress")
	}
	if r.AccelRedirect != nil && isOwn("accel_redirect") {
		fields = append(fields, "cache") // a route has no other way to decline the default
	}
	isProxied := hasUpstream || splitsToUpstream
	if !isProxied && !mapsTenants && !splitsTenants {
		for _, key := range r.forwardingKeys() {
			if key.isSet {
				fields = append(fields, key.name)
			}
		}
		for i := range r.ErrorPages {
			if r.ErrorPages[i].Source == fromUpstream && !isOwn("error_pages") {
				fields = append(fields, check.Element("error_pages", i))
			}
		}
	}
	return slices.DeleteFunc(fields, isOwn)
}

// displacedActions returns the inherited actions that give way to the route's own action. Files with pass_missing and an
// upstream complete each other, so neither displaces the other.
func (r *Route) displacedActions(isOwn func(key string) bool) (keys []string) {
	passesMissing := r.Files != nil && r.Files.PassMissing
	fitsFiles := func(key string) bool {
		return slices.Contains([]string{"files", "upstream", "split", r.tenantAction()}, key)
	}
	all := r.actions()
	if passesMissing {
		all = append(all, choice{"files", true})
	}
	for _, inherited := range all {
		displaces := func(own choice) bool {
			involvesFiles := own.name == "files" || inherited.name == "files"
			completes := passesMissing && involvesFiles && fitsFiles(own.name) && fitsFiles(inherited.name)
			return own.isSet && isOwn(own.name) && !completes
		}
		if inherited.isSet && !isOwn(inherited.name) && slices.ContainsFunc(all, displaces) {
			keys = append(keys, inherited.name)
		}
	}
	return keys
}

// actions returns a choice for each action. Files with pass_missing do not count as set.
func (r *Route) actions() []choice {
	all := routeFeatures.appendActions([]choice{
		{"upstream", r.Upstream != ""},
		{"split", r.Split != nil},
		{"redirect", r.Redirect != nil},
		{"respond", r.Respond != nil},
		{"rate_limits", r.RateLimits},
		{"gather", r.Gather != nil},
	}, r)
	if key := r.tenantAction(); key != "" {
		all = append(all, choice{key, true})
	}
	return all
}

// forwardingKey is a key that only concerns the exchange with an upstream.
type forwardingKey struct {
	name        string
	isSet       bool
	hasOwnError bool // the key's own validation rejects it beside the route's action
}

// forwardingKeys returns the keys that have no effect unless the route sends requests to an upstream.
func (r *Route) forwardingKeys() []forwardingKey {
	lacksSplit := r.Split == nil // a split whose destinations all respond by themselves is no error for any key
	return []forwardingKey{
		{name: "rewrite", isSet: r.Rewrite != nil, hasOwnError: r.Respond != nil || r.Redirect != nil},
		{name: "request_headers", isSet: r.RequestHeaders != nil && !r.changesSideRequests()},
		{name: "timeouts", isSet: r.Timeouts != nil},
		{name: "retries", isSet: r.Retries != nil},
		{name: "buffer_body", isSet: r.BufferBody != 0},
		{name: "response_location", isSet: len(r.ResponseLocation) > 0},
		{name: "mirror", isSet: r.Mirror != nil, hasOwnError: lacksSplit},
		{name: "mirrors", isSet: r.Mirrors != nil, hasOwnError: lacksSplit},
		{name: "cache", isSet: r.Cache != nil, hasOwnError: lacksSplit},
		{name: "accel_redirect", isSet: r.AccelRedirect != nil, hasOwnError: lacksSplit},
		{name: "cell_upstreams", isSet: r.CellUpstreams != nil, hasOwnError: true},
		{name: "plan_upstreams", isSet: r.PlanUpstreams != nil, hasOwnError: true},
	}
}

// changesSideRequests reports whether the route's request_headers, which must be set, change what an auth service or the
// upstream of an error page receives.
func (r *Route) changesSideRequests() bool {
	edit := compileHeaderOps(r.RequestHeaders)
	withheld := slices.Clone(edit.Remove)
	for _, f := range edit.Set {
		withheld = append(withheld, f.Name)
	}
	isForAuth := func(name string) bool {
		return strings.HasPrefix(name, "x-forwarded-") ||
			strings.HasPrefix(withDashes(name), "ssl-client-") ||
			r.UnderscoresInHeaders // the auth service gets no other spelling of the header
	}
	hasAuthService := slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.Forward != nil })
	fetchesPage := slices.ContainsFunc(
		r.ErrorPages,
		func(p ErrorPage) bool { return p.Upstream != "" && p.isForGateway() },
	)
	return (hasAuthService && slices.ContainsFunc(withheld, isForAuth)) || (fetchesPage && len(withheld) > 0)
}
