package derive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
)

// listener is a listener of one of our Gateways, or of a ListenerSet that is attached to it.
type listener struct {
	*gateway.Listener
	gateway  *ourGateway
	of       client.Object            // the Gateway or ListenerSet that defines the listener
	kind     string                   // the kind of that object
	host     string                   // if empty, all hosts match
	names    []string                 // further hosts that use its certificates
	kinds    []gateway.RouteGroupKind // the kinds of routes that may attach
	conflict *problem                 // a conflict with another listener of the Gateway
	refs     *problem                 // a reference that cannot be resolved
	problem  *problem                 // why it is not served
	port     string                   // the name of the table's listener for this port
	needs    []string                 // objects of the mesh, by KIND/NAME
	attached int32                    // the number of attached routes
}

// listenerSet is a ListenerSet for one of our Gateways.
type listenerSet struct {
	*gateway.ListenerSet
	listeners []*listener
	gateway   *ourGateway
	refusal   *problem // why the Gateway does not accept it
}

// isServed reports whether requests reach the listener.
func (l *listener) isServed() bool {
	return l.gateway.problem == nil && l.problem == nil && l.conflict == nil
}

// listenerSets returns the ListenerSets by their Gateways, the oldest first.
func (b *builder) listenerSets() map[string][]*gateway.ListenerSet {
	all := map[string][]*gateway.ListenerSet{}
	for i := range b.ListenerSets {
		s := &b.ListenerSets[i]
		p := s.Spec.ParentRef
		isGateway := valueOr(p.Kind, "Gateway") == "Gateway" &&
			valueOr(p.Group, gateway.GroupName) == gateway.GroupName
		if s.DeletionTimestamp == nil && isGateway {
			of := string(valueOr(p.Namespace, gateway.Namespace(s.Namespace))) + "/" + string(p.Name)
			all[of] = append(all[of], s)
		}
	}
	for _, sets := range all {
		slices.SortFunc(sets, func(a, o *gateway.ListenerSet) int { return compareAge(a, o) })
	}
	return all
}

// addListeners adds the listeners of a Gateway and of its ListenerSets. If two listeners conflict, the first is served.
func (b *builder) addListeners(g *ourGateway, sets []*gateway.ListenerSet) {
	for i := range g.Spec.Listeners {
		b.addListener(&listener{Listener: &g.Spec.Listeners[i], gateway: g, of: g.Gateway, kind: "Gateway"})
	}
	from := gateway.NamespacesFromNone
	selector := (*metav1.LabelSelector)(nil)
	if allowed := g.Spec.AllowedListeners; allowed != nil && allowed.Namespaces != nil {
		from = valueOr(allowed.Namespaces.From, from)
		selector = allowed.Namespaces.Selector
	}
	for _, s := range sets {
		set := &listenerSet{ListenerSet: s, gateway: g}
		g.sets = append(g.sets, set)
		b.sets[key(s)] = set
		if !b.selects(from, selector, g.Namespace, s.Namespace) {
			set.refusal = &problem{
				string(gateway.ListenerSetReasonNotAllowed),
				"spec.parentRef: allowedListeners of the Gateway does not admit it",
			}
			continue
		}
		for i := range s.Spec.Listeners {
			l := &listener{Listener: (*gateway.Listener)(&s.Spec.Listeners[i]), gateway: g, of: s, kind: "ListenerSet"}
			b.addListener(l)
			set.listeners = append(set.listeners, l)
		}
	}
}

func (b *builder) addListener(l *listener) {
	if l.mode() != modeTCP { // its connections have no host name
		l.host = string(valueOr(l.Hostname, ""))
	}
	b.checkListener(l)
	l.gateway.listeners = append(l.gateway.listeners, l)
	// A listener with an unsupported protocol takes no port, so a UDP listener leaves its port number to TCP.
	if l.mode().routeKinds() == nil {
		return
	}
	at, isUsed := l.gateway.ports[l.Port]
	if !isUsed {
		at = port{l.mode(), map[string]*listener{}}
	}
	joined, canShare := at.mode.join(l.mode())
	switch other := at.hosts[withoutStar(l.host)]; {
	case !canShare:
		l.conflict = &problem{
			string(gateway.ListenerReasonProtocolConflict),
			fmt.Sprintf("protocol: another listener has port %d for %s", l.Port, at.mode),
		}
	case other != nil:
		l.conflict = &problem{
			string(gateway.ListenerReasonHostnameConflict),
			fmt.Sprintf("hostname: another listener has the same at port %d", l.Port),
		}
	default:
		at.mode = joined
		at.hosts[withoutStar(l.host)] = l
		l.gateway.ports[l.Port] = at
	}
}

// withoutStar removes the leading asterisk from a host. The dot stays, so a wildcard never equals a name.
func withoutStar(host string) string { return strings.TrimPrefix(host, "*") }

// owner returns the listener at a port that has the narrowest host that covers host; nil if there is none.
func (p port) owner(host string) *listener {
	for rest := withoutStar(host); rest != ""; {
		if l := p.hosts[rest]; l != nil && l.isServed() {
			return l
		}
		next := strings.IndexByte(rest[1:], '.')
		if next < 0 {
			break
		}
		rest = rest[1+next:]
	}
	return p.hosts[""]
}

// limitHosts restricts a listener of the table to the port's hosts, and makes each host use its own connections.
func (p port) limitHosts(at *routetable.Listener) {
	var hosts []string
	for _, l := range p.hosts {
		if l.isServed() {
			hosts = append(hosts, cmp.Or(l.host, "*"))
		}
	}
	slices.Sort(hosts)
	if len(hosts) > check.MaxList {
		return // routes still say which hosts are served
	}
	if hosts[0] != "*" {
		at.Hosts = hosts
	}
	if at.TLS != nil && at.Protocol != TCP && len(hosts) > 1 {
		at.TLS.SeparateHosts = slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return h == "*" })
	}
}

// checkListener sets the kinds of routes that a listener accepts, and the listener's problems.
func (b *builder) checkListener(l *listener) {
	kinds := l.mode().routeKinds()
	if kinds == nil {
		l.problem = &problem{
			string(gateway.ListenerReasonUnsupportedProtocol),
			"protocol: HTTP, HTTPS, TLS and TCP are served",
		}
		return
	}
	if l.host != "" && !routetable.IsHostPattern(l.host) { // the mesh would refuse the whole port
		l.problem = &problem{
			string(gateway.ListenerReasonUnsupportedValue),
			"hostname: not a valid host name; a label may have 63 characters",
		}
		return
	}
	group := gateway.Group(gateway.GroupName)
	var known []gateway.RouteGroupKind
	for _, kind := range kinds {
		known = append(known, gateway.RouteGroupKind{Group: &group, Kind: gateway.Kind(kind)})
	}
	if l.AllowedRoutes == nil || len(l.AllowedRoutes.Kinds) == 0 {
		l.kinds = known
	} else {
		for i, k := range l.AllowedRoutes.Kinds {
			at := slices.IndexFunc(known, func(o gateway.RouteGroupKind) bool {
				return o.Kind == k.Kind && valueOr(k.Group, group) == group
			})
			if at < 0 {
				l.refs = &problem{
					string(gateway.ListenerReasonInvalidRouteKinds),
					fmt.Sprintf("allowedRoutes.kinds[%d]: expected %s, got %s", i, strings.Join(kinds, " or "), k.Kind),
				}
				continue
			}
			l.kinds = append(l.kinds, known[at])
		}
		if len(l.kinds) == 0 {
			l.problem = l.refs
		}
	}
	if l.mode().endsTLS() && l.problem == nil {
		if _, p := b.certificates(l); p != nil {
			l.refs = p
			l.problem = p
			return
		}
		if v := l.validation(); v != nil {
			cas, p := b.authorities(l.gateway, v)
			if p != nil {
				l.refs = p
			}
			if cas == "" {
				l.problem = &problem{string(gateway.ListenerReasonNoValidCACertificate), p.message}
			}
		}
	}
}

// admits reports whether a listener takes routes of the kind and namespace of r.
func (b *builder) admits(l *listener, r *route) bool {
	if !slices.ContainsFunc(l.kinds, func(k gateway.RouteGroupKind) bool { return string(k.Kind) == r.kind }) {
		return false
	}
	from := gateway.NamespacesFromSame
	selector := (*metav1.LabelSelector)(nil)
	if l.AllowedRoutes != nil && l.AllowedRoutes.Namespaces != nil {
		from = valueOr(l.AllowedRoutes.Namespaces.From, from)
		selector = l.AllowedRoutes.Namespaces.Selector
	}
	return b.selects(from, selector, l.of.GetNamespace(), r.GetNamespace())
}

// selects reports whether an object in the namespace own accepts attachments from the namespace other.
func (b *builder) selects(from gateway.FromNamespaces, selector *metav1.LabelSelector, own, other string) bool {
	switch from {
	case gateway.NamespacesFromAll:
		return true
	case gateway.NamespacesFromSelector:
		s, err := metav1.LabelSelectorAsSelector(selector)
		return err == nil && slices.ContainsFunc(b.Namespaces, func(n corev1.Namespace) bool {
			return n.Name == other && s.Matches(labels.Set(n.Labels))
		})
	case gateway.NamespacesFromSame:
		return own == other
	}
	return false
}
