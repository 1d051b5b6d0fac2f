package derive

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
	routematch "github.com/meshgw/meshgw/routetable/match"
)

// rule is a rule of a route.
type rule struct {
	*gateway.HTTPRouteRule
	needs       []string // objects of the mesh, by KIND/NAME
	unresolved  *problem // a reference that cannot be resolved; its share of the requests gets an error
	unsupported *problem // why the rule is not served
}

// addRule adds a route's rule to the table, once for each distinct set of hosts that the route has at its listeners.
func (b *builder) addRule(r *route, index int, byListener map[*listener][]string) {
	rule := r.rules[index]
	out := routetable.Route{
		Created: r.GetCreationTimestamp().UTC().Format(time.RFC3339),
		TLS:     "off",
		MaxBody: new(routetable.Bytes), // certificates belong to listeners, and the Gateway API has no size limit
	}
	for i := range rule.Matches {
		m, p := match(&rule.Matches[i])
		if p != nil {
			rule.unsupported = p.in(fmt.Sprintf("matches[%d]", i))
			return
		}
		out.Match = append(out.Match, m)
	}
	rule.unsupported = cmp.Or(
		b.addBackends(r, rule, &out, modeHTTP),
		b.addFilters(r, rule, &out),
		addRetries(rule, &out),
	)
	switch {
	case rule.unsupported != nil: // the unsupported part may be what protects a backend
		out = Failing(&out)
	case out.Split == nil: // no request is forwarded
		setsForwarding := out.Mirrors != nil ||
			out.RequestHeaders != nil ||
			rule.Timeouts != nil ||
			rule.Retry != nil ||
			rule.SessionPersistence != nil
		if out.Redirect != nil && setsForwarding {
			r.ignore(
				"rules[%d]: the rule redirects, so mirrors, request headers, timeouts, retry and sessionPersistence have no effect",
				index,
			)
		}
		out.Rewrite = nil
		out.Mirrors = nil
	default:
		out.Timeouts = timeouts(rule.Timeouts)
		b.addSessions(r, index, &out)
	}
	for i, at := range b.placesOf(r, byListener) {
		own := out
		if at.clientCert != nil {
			own = b.withClientCert(out, at.clientCert, rule)
		}
		if at.onlyGRPC {
			own.Match = onlyGRPC(own.Match)
		}
		at.policies.applyTo(&own, b.plan)
		own.Name = b.routeName(r, index, i)
		own.Hosts = at.hosts
		own.Listeners = at.listeners
		b.plan.AddRoute(r.GetNamespace(), own)
		rule.needs = append(rule.needs, "route/"+own.Name)
	}
}

// treatment is what depends on the listener when a rule is served.
type treatment struct {
	policies   routePolicies
	clientCert *clientCert
	onlyGRPC   bool // the rule belongs to a GRPCRoute that shares a host with an HTTPRoute
}

// place is where one route of the table serves a rule.
type place struct {
	treatment
	hosts, listeners []string
}

// placesOf groups the listeners of a route into as few places as possible.
func (b *builder) placesOf(r *route, byListener map[*listener][]string) (all []*place) {
	var byPort []*place
	inOrder := func(l, o *listener) int {
		return cmp.Or(cmp.Compare(l.port, o.port), cmp.Compare(l.host, o.host))
	}
	for _, l := range slices.SortedFunc(maps.Keys(byListener), inOrder) {
		sharesHosts := r.kind == "GRPCRoute" && b.hasHTTPRoute(l, byListener[l])
		t := treatment{b.policiesAt(r, l), l.gateway.clientCert, sharesHosts}
		i := slices.IndexFunc(byPort, func(p *place) bool { return p.treatment == t && p.listeners[0] == l.port })
		if i < 0 {
			i = len(byPort)
			byPort = append(byPort, &place{treatment: t, listeners: []string{l.port}})
		}
		byPort[i].hosts = append(byPort[i].hosts, byListener[l]...)
	}
	for _, p := range byPort {
		slices.Sort(p.hosts)
		isAlike := func(o *place) bool { return o.treatment == p.treatment && slices.Equal(o.hosts, p.hosts) }
		if i := slices.IndexFunc(all, isAlike); i >= 0 {
			all[i].listeners = append(all[i].listeners, p.listeners...)
		} else {
			all = append(all, p)
		}
	}
	slices.SortStableFunc(all, func(p, o *place) int { return slices.Compare(p.hosts, o.hosts) })
	return all
}

// withClientCert returns a copy of a route whose upstreams present a client certificate to their endpoints.
func (b *builder) withClientCert(r routetable.Route, c *clientCert, rule *rule) routetable.Route {
	r.Split = slices.Clone(r.Split)
	r.Mirrors = slices.Clone(r.Mirrors)
	for i := range r.Split {
		r.Split[i].Upstream = b.presenting(r.Split[i].Upstream, c)
	}
	for i := range r.Mirrors {
		r.Mirrors[i].Upstream = b.presenting(r.Mirrors[i].Upstream, c)
	}
	rule.needs = append(rule.needs, c.needs...)
	return r
}

// routeName returns the name of a rule in the table. If rules match equally well and were created at the same time, the
// table prefers the first by name, as the Gateway API does. A route has up to 16 rules.
func (b *builder) routeName(r *route, rule, place int) string {
	end := fmt.Sprintf(".%02d", rule)
	if place > 0 {
		end += fmt.Sprintf("-%d", place)
	}
	kind := strings.ToLower(strings.TrimSuffix(r.kind, "Route"))
	name := strings.Join([]string{b.Region, kind, r.GetNamespace(), r.GetName()}, ".")
	return shorten(name, routetable.MaxName-len(end)) + end
}

func match(m *gateway.HTTPRouteMatch) (out routetable.Match, p *problem) {
	if m.Path != nil {
		switch value := valueOr(m.Path.Value, "/"); valueOr(m.Path.Type, gateway.PathMatchPathPrefix) {
		case gateway.PathMatchExact:
			out.Path = value
		case gateway.PathMatchRegularExpression:
			out.PathRegex = value
		case gateway.PathMatchPathPrefix:
			out.PathPrefix = value
		}
	}
	if m.Method != nil {
		out.Methods = []string{string(*m.Method)}
	}
	for i, h := range m.Headers {
		c, why := condition(string(h.Name), h.Value, string(valueOr(h.Type, gateway.HeaderMatchExact)))
		if why != nil {
			return out, why.in(fmt.Sprintf("headers[%d]", i))
		}
		out.Headers = append(out.Headers, c)
	}
	for i, q := range m.QueryParams {
		c, why := condition(string(q.Name), q.Value, string(valueOr(q.Type, gateway.QueryParamMatchExact)))
		if why != nil {
			return out, why.in(fmt.Sprintf("queryParams[%d]", i))
		}
		out.Query = append(out.Query, c)
	}
	return out, nil
}

// condition translates the match of a header or query parameter, whose types have the same names.
func condition(name, value, kind string) (routetable.NameValue, *problem) {
	switch kind {
	case string(gateway.HeaderMatchExact):
		return routetable.NameValue{Name: name, Value: value}, nil
	case string(gateway.HeaderMatchRegularExpression):
		if why := routematch.CheckRegex(value); why != "" {
			return routetable.NameValue{}, unsupported("value: " + why)
		}
		return routetable.NameValue{Name: name, ValueRegex: value}, nil
	}
	return routetable.NameValue{}, unsupported("type: expected Exact or RegularExpression")
}

func unsupported(message string) *problem {
	return &problem{string(gateway.RouteReasonUnsupportedValue), message}
}

// addBackends splits the requests between the backends of a rule. If a backend cannot be resolved, its share gets an error.
func (b *builder) addBackends(r *route, rule *rule, out *routetable.Route, m mode) *problem {
	broken := 0
	for i, ref := range rule.BackendRefs {
		share := routetable.Split{Weight: int(valueOr(ref.Weight, 1))}
		if p := addBackendFilters(ref.Filters, &share); p != nil {
			return p.in(fmt.Sprintf("backendRefs[%d]", i))
		}
		var p *problem
		if share.Upstream, p = b.resolve(r, ref.BackendObjectReference, m); p != nil {
			rule.unresolved = cmp.Or(rule.unresolved, p.in(fmt.Sprintf("backendRefs[%d]", i)))
			broken += share.Weight
			continue
		}
		rule.needs = append(rule.needs, b.backends[share.Upstream].needs()...)
		// Sessions take precedence over weights.
		share.KeepSessions = share.Weight == 0 && rule.SessionPersistence != nil
		if share.Weight > 0 || share.KeepSessions {
			b.addShare(out, share)
		}
	}
	switch {
	case !slices.ContainsFunc(out.Split, func(s routetable.Split) bool { return s.Weight > 0 }):
		out.Split = nil
		out.Respond = &routetable.Respond{Status: 500}
	case broken > 0:
		out.Split = append(out.Split, routetable.Split{Respond: &routetable.Respond{Status: 500}, Weight: broken})
	}
	return nil
}

// addShare adds a share to a route's split. The table allows each upstream only once in a split.
func (b *builder) addShare(out *routetable.Route, share routetable.Split) {
	for i := range out.Split {
		s := &out.Split[i]
		if s.Upstream == share.Upstream &&
			reflect.DeepEqual(s.RequestHeaders, share.RequestHeaders) &&
			reflect.DeepEqual(s.ResponseHeaders, share.ResponseHeaders) {
			s.Weight += share.Weight
			return
		}
	}
	hasUpstream := func(s routetable.Split) bool { return s.Upstream == share.Upstream }
	if slices.ContainsFunc(out.Split, hasUpstream) { // the split has this upstream with other headers
		again := TableName(share.Upstream, strconv.Itoa(len(out.Split)))
		b.backends[again] = b.backends[share.Upstream]
		share.Upstream = again
	}
	out.Split = append(out.Split, share)
}

// addRetries adds the retry settings of a rule. It returns a problem if a setting is not supported.
func addRetries(rule *rule, out *routetable.Route) *problem {
	if rule.Retry == nil {
		return nil
	}
	if rule.Retry.Backoff != nil {
		return unsupported("retry.backoff: the time between attempts is fixed")
	}
	out.Retries = &routetable.Retries{
		Attempts: 1 + valueOr(rule.Retry.Attempts, 1),
		On:       []string{"connect_failure", "reset"},
	}
	for i, code := range rule.Retry.Codes {
		if !slices.Contains([]gateway.HTTPRouteRetryStatusCode{500, 502, 503, 504}, code) {
			return unsupported(fmt.Sprintf("retry.codes[%d]: only 500, 502, 503 and 504 are supported", i))
		}
		out.Retries.On = append(out.Retries.On, strconv.Itoa(int(code)))
	}
	return nil
}

func timeouts(t *gateway.HTTPRouteTimeouts) *routetable.Timeouts {
	if t == nil {
		return nil
	}
	out := &routetable.Timeouts{Request: duration(t.Request), Response: duration(t.BackendRequest)}
	if out.Response == nil {
		out.Response = out.Request // otherwise the default timeout would end long requests
	}
	return out
}

func duration(d *gateway.Duration) *routetable.Duration {
	if d == nil {
		return nil
	}
	parsed, _ := time.ParseDuration(string(*d)) // the API server has checked it
	return (*routetable.Duration)(&parsed)
}

// Failing returns a route that responds to the requests of r with 500, so that they do not fall through to a less protected
// route. If r is a TCP route, the result denies all clients.
func Failing(r *routetable.Route) routetable.Route {
	if r.TLS != "off" && len(r.Split) > 0 { // every HTTP route of a plan has tls: off
		everybody := &routetable.CIDRs{CIDRs: []string{"0.0.0.0/0", "::/0"}}
		return routetable.Route{
			Name:      r.Name,
			Hosts:     r.Hosts,
			Listeners: r.Listeners,
			Created:   r.Created,
			TLS:       r.TLS,
			Split:     r.Split[:1],
			Deny:      everybody,
		}
	}
	return routetable.Route{
		Name:      r.Name,
		Hosts:     r.Hosts,
		Listeners: r.Listeners,
		Created:   r.Created,
		TLS:       r.TLS,
		Match:     r.Match,
		Respond:   &routetable.Respond{Status: 500},
	}
}
