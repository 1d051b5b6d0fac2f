package derive

import (
	"cmp"
	"maps"
	"slices"
	"time"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

// Values of the route file.
const (
	TCP         = "tcp"         // the protocol of a listener or upstream
	Passthrough = "passthrough" // the key tls of a route
)

// addTCPRoutes adds the TCPRoutes and TLSRoutes. Their rules are those of an HTTPRoute that has only backends.
func (b *builder) addTCPRoutes() {
	for i := range b.TCPRoutes {
		r := &b.TCPRoutes[i]
		var rules []gateway.HTTPRouteRule
		for _, rule := range r.Spec.Rules {
			rules = append(rules, backendRule(rule.BackendRefs))
		}
		b.addRoute(newRoute(r, "TCPRoute", r.Spec.CommonRouteSpec, nil, rules, &r.Status.RouteStatus))
	}
	for i := range b.TLSRoutes {
		r := &b.TLSRoutes[i]
		var rules []gateway.HTTPRouteRule
		for _, rule := range r.Spec.Rules {
			rules = append(rules, backendRule(rule.BackendRefs))
		}
		b.addRoute(newRoute(r, "TLSRoute", r.Spec.CommonRouteSpec, r.Spec.Hostnames, rules, &r.Status.RouteStatus))
	}
}

func backendRule(refs []gateway.BackendRef) (rule gateway.HTTPRouteRule) {
	for _, ref := range refs {
		rule.BackendRefs = append(rule.BackendRefs, gateway.HTTPBackendRef{BackendRef: ref})
	}
	return rule
}

// isTCP reports whether the route forwards connections instead of requests.
func (r *route) isTCP() bool { return r.kind == "TCPRoute" || r.kind == "TLSRoute" }

// routeTLS returns the key tls for the TCP routes of a listener.
func (m mode) routeTLS() string {
	if m == modePassthrough {
		return Passthrough
	}
	return ""
}

// addTCPRule adds a rule of a TCPRoute or TLSRoute to the table, once for each listener.
func (b *builder) addTCPRule(r *route, index int, hosts map[*listener][]string) {
	rule := r.rules[index]
	if len(hosts) == 0 {
		b.tcpSplit(r, rule, modeTCP) // the status still reports the references
	}
	inOrder := func(l, o *listener) int {
		return cmp.Or(cmp.Compare(l.port, o.port), cmp.Compare(l.host, o.host))
	}
	for i, l := range slices.SortedFunc(maps.Keys(hosts), inOrder) {
		out := routetable.Route{
			Name:      b.routeName(r, index, i),
			Listeners: []string{l.port},
			TLS:       l.mode().routeTLS(),
			Split:     b.tcpSplit(r, rule, l.mode()),
			Created:   r.GetCreationTimestamp().UTC().Format(time.RFC3339),
		}
		if l.mode() != modeTCP {
			out.Hosts = slices.Sorted(slices.Values(hosts[l]))
		}
		if c := l.gateway.clientCert; c != nil && l.mode() == modeTerminate {
			out = b.withClientCert(out, c, rule)
		}
		rule.unsupported = cmp.Or(rule.unsupported, b.policiesAt(r, l).applyToTCP(&out, b.plan))
		b.plan.AddRoute(r.GetNamespace(), out)
		rule.needs = append(rule.needs, "route/"+out.Name)
	}
}

// tcpSplit splits the connections between the backends of a rule. The share of backends that cannot be resolved is closed.
func (b *builder) tcpSplit(r *route, rule *rule, m mode) []routetable.Split {
	var out routetable.Route
	_ = b.addBackends(r, rule, &out, m) // only filters can be unsupported
	if out.Split == nil {
		return []routetable.Split{{Upstream: b.closedUpstream(), Weight: 1}}
	}
	if last := &out.Split[len(out.Split)-1]; last.Respond != nil {
		last.Upstream = b.closedUpstream()
		last.Respond = nil
	}
	return out.Split
}

// closedUpstream returns the name of a TCP upstream without endpoints, which closes every connection.
func (b *builder) closedUpstream() string {
	name := TableName(b.Region, "_closed")
	b.backends[name] = backend{}
	return name
}

// applyToTCP gives a TCP route the settings of the policies that apply to connections. If the nearest policy asks for a
// login, which only a request can carry, the route denies all clients and the result says why.
func (ps routePolicies) applyToTCP(r *routetable.Route, plan *Plan) *problem {
	if ps.isInvalid() {
		*r = Failing(r)
		return nil // policiesAt has reported it
	}
	p := ps.nearest
	if p == nil {
		return nil
	}
	if len(p.route.Auth) > 0 || p.route.Tenants != nil {
		*r = Failing(r)
		return unsupported(
			"backendRefs: connections are closed, because Policy " + key(p) + " has auth or tenants, which need HTTP",
		)
	}
	ps.restrictAddresses(r)
	r.Limits = p.route.Limits
	if t := p.route.Timeouts; t != nil && t.Idle != nil {
		r.Timeouts = &routetable.Timeouts{Idle: t.Idle}
	}
	p.addLimits(plan)
	return nil
}
