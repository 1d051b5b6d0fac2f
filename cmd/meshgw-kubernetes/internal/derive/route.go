package derive

import (
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

// route is an HTTPRoute, or a route of another kind that was converted to an HTTPRoute.
type route struct {
	client.Object
	kind    string
	hosts   []gateway.Hostname
	parents []gateway.ParentReference
	rules   []*rule
	status  *gateway.RouteStatus // points into Object

	attachments []attachment
	warnings    []warning
}

// attachment is the result of a route's reference to one of our Gateways or ListenerSets.
type attachment struct {
	parent  gateway.ParentReference
	gateway *ourGateway
	refusal *problem // why no listener accepts the route
}

// gateways returns the Gateways that accept the route.
func (r *route) gateways() (all []*ourGateway) {
	for _, a := range r.attachments {
		if a.refusal == nil {
			all = append(all, a.gateway)
		}
	}
	return all
}

func newRoute(
	o client.Object,
	kind string,
	spec gateway.CommonRouteSpec,
	hosts []gateway.Hostname,
	rules []gateway.HTTPRouteRule,
	status *gateway.RouteStatus,
) *route {
	r := &route{Object: o, kind: kind, hosts: hosts, parents: spec.ParentRefs, status: status}
	if spec.UseDefaultGateways != "" && spec.UseDefaultGateways != gateway.GatewayDefaultScopeNone {
		r.ignore("useDefaultGateways: the route is attached only to its parentRefs")
	}
	for i := range rules {
		r.rules = append(r.rules, &rule{HTTPRouteRule: &rules[i]})
	}
	return r
}

// addRoutes adds the routes that refer to our Gateways. The HTTPRoutes come first, because a GRPCRoute depends on their hosts.
func (b *builder) addRoutes() {
	for i := range b.HTTPRoutes {
		r := &b.HTTPRoutes[i]
		spec := &r.Spec
		b.addRoute(newRoute(r, "HTTPRoute", spec.CommonRouteSpec, spec.Hostnames, spec.Rules, &r.Status.RouteStatus))
	}
	for i := range b.GRPCRoutes {
		r := &b.GRPCRoutes[i]
		rules := grpcRules(r.Spec.Rules)
		b.addRoute(newRoute(r, "GRPCRoute", r.Spec.CommonRouteSpec, r.Spec.Hostnames, rules, &r.Status.RouteStatus))
	}
	b.addTCPRoutes()
}

// addRoute attaches a route to the listeners of its parents, and adds its rules there.
func (b *builder) addRoute(r *route) {
	hosts := map[*listener][]string{} // the route's hosts at each listener
	for _, parent := range r.parents {
		if g, listeners := b.listenersOf(r, parent); g != nil {
			r.attachments = append(r.attachments, attachment{parent, g, b.attach(r, parent, listeners, hosts)})
		}
	}
	wasOurs := slices.ContainsFunc(r.status.Parents, func(p gateway.RouteParentStatus) bool {
		return p.ControllerName == b.plan.controller
	})
	if len(r.attachments) == 0 && !wasOurs {
		return
	}
	b.plan.routes = append(b.plan.routes, r)
	// The route's Policy gets a status even if no listener is served.
	b.policyFor(target{kind: r.kind, object: key(r)}, r, r.gateways()...)
	if r.kind == "HTTPRoute" {
		b.recordHTTPHosts(hosts)
	}
	for i := range r.rules {
		if r.isTCP() {
			b.addTCPRule(r, i, hosts)
		} else {
			b.addRule(r, i, hosts)
		}
	}
}

// listenersOf returns the listeners of the Gateway or ListenerSet that a reference names. It returns nil if the parent does
// not belong to this controller.
func (b *builder) listenersOf(r *route, parent gateway.ParentReference) (*ourGateway, []*listener) {
	name := string(valueOr(parent.Namespace, gateway.Namespace(r.GetNamespace()))) + "/" + string(parent.Name)
	if valueOr(parent.Group, gateway.GroupName) != gateway.GroupName {
		return nil, nil
	}
	switch valueOr(parent.Kind, "Gateway") {
	case "Gateway":
		if g := b.gateways[name]; g != nil {
			return g, g.listeners[:len(g.Spec.Listeners)]
		}
	case "ListenerSet":
		if s := b.sets[name]; s != nil {
			return s.gateway, s.listeners
		}
	}
	return nil, nil
}

// attach records in hosts which of the route's hosts each accepting listener serves. It returns a problem if no listener
// accepts the route.
func (b *builder) attach(
	r *route,
	parent gateway.ParentReference,
	listeners []*listener,
	hosts map[*listener][]string,
) (refusal *problem) {
	refusal = &problem{string(gateway.RouteReasonNoMatchingParent), "parentRefs: no listener has this name and port"}
	isAttached := false
	for _, l := range listeners {
		hasOtherName := parent.SectionName != nil && *parent.SectionName != l.Name
		hasOtherPort := parent.Port != nil && *parent.Port != l.Port
		if hasOtherName || hasOtherPort {
			continue
		}
		common := commonHosts(l.host, r.hosts)
		switch {
		case !b.admits(l, r):
			if refusal.reason == string(gateway.RouteReasonNoMatchingParent) {
				refusal = &problem{
					string(gateway.RouteReasonNotAllowedByListeners),
					"parentRefs: allowedRoutes of the listener does not admit it",
				}
			}
		case len(common) == 0:
			refusal = &problem{
				string(gateway.RouteReasonNoMatchingListenerHostname),
				"hostnames: the listener serves none of them",
			}
		default:
			isAttached = true
			l.attached++
			for _, host := range common { // a listener with a narrower host may own some of these hosts
				if l.isServed() && !slices.Contains(hosts[l], host) && l.gateway.ports[l.Port].owner(host) == l {
					hosts[l] = append(hosts[l], host)
				}
			}
		}
	}
	if isAttached {
		return nil
	}
	return refusal
}

// isolateListeners confines each request to the listener with the narrowest matching host. If no route of that listener
// matches, the request gets 404 or the connection is closed. It never falls through to a listener with a wider host.
func (b *builder) isolateListeners() {
	type place struct{ listener, host string }
	isTaken := map[place]bool{} // whether a route already matches all requests there
	for i := range b.plan.Table.Routes {
		if r := &b.plan.Table.Routes[i]; matchesAll(r) {
			for _, name := range r.Listeners {
				for _, host := range r.Hosts {
					isTaken[place{name, host}] = true
				}
			}
		}
	}
	for _, g := range b.plan.gateways {
		for _, l := range g.listeners {
			if l.isServed() && l.host != "" && !isTaken[place{l.port, l.host}] {
				none := routetable.Route{TLS: "off", Respond: &routetable.Respond{Status: 404}}
				if !l.mode().isHTTP() {
					none = routetable.Route{
						TLS:   l.mode().routeTLS(),
						Split: []routetable.Split{{Upstream: b.closedUpstream(), Weight: 1}},
					}
				}
				none.Name = TableName(l.port, "none", strings.Replace(l.host, "*", "any", 1))
				none.Hosts = []string{l.host}
				none.Listeners = []string{l.port}
				b.plan.AddRoute(l.of.GetNamespace(), none)
			}
		}
	}
}

// matchesAll reports whether r matches every request for its hosts.
func matchesAll(r *routetable.Route) bool {
	return len(r.Match) == 0 || slices.ContainsFunc(r.Match, func(m routetable.Match) bool {
		return m.PathPrefix == "/" &&
			m.Methods == nil &&
			m.Headers == nil &&
			m.Query == nil
	})
}
