package routetable

import (
	"cmp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// The keywords that make a listener, an upstream or a route carry TCP connections instead of HTTP requests.
const (
	protocolTCP    = "tcp"
	tlsPassthrough = "passthrough"
)

// maxServerName is the longest name in DNS. It bounds the work of looking up all suffixes of a name.
const maxServerName = 253

// IsTCP reports whether the listener accepts TCP connections instead of HTTP requests.
func (l *Listener) IsTCP() bool { return l.Protocol == protocolTCP }

// isTCP reports whether the route carries TCP connections. tcpListeners has the names of the table's TCP listeners.
func (r *Route) isTCP(tcpListeners map[string]bool) bool {
	return r.TLS == tlsPassthrough ||
		slices.ContainsFunc(r.Listeners, func(name string) bool { return tcpListeners[name] })
}

// hasServerNames reports whether the route is only for some hosts.
func (r *Route) hasServerNames() bool { return len(r.Hosts) > 0 && !slices.Contains(r.Hosts, "*") }

func tcpListenersOf(all []*Listener) map[string]bool {
	names := map[string]bool{}
	for _, l := range all {
		if l.IsTCP() {
			names[l.Name] = true
		}
	}
	return names
}

// tcpIndex finds the route of a connection by its listener and its TLS server name.
type tcpIndex struct {
	// byHost has the keys that narrowest uses, and the rules in order of precedence. It also has the HTTP
	// rules if a passthrough route has a wildcard, because a narrower HTTP route wins on a shared port.
	byHost map[string][]*CompiledRoute

	needsName map[string]bool // the listeners at which the server name decides; "" means all HTTPS listeners
}

// indexTCP returns the index of the TCP rules, or nil if there are none.
func indexTCP(rules []*CompiledRoute, listeners []*Listener) *tcpIndex {
	if !slices.ContainsFunc(rules, func(r *CompiledRoute) bool { return r.TCP }) {
		return nil
	}
	x := &tcpIndex{byHost: map[string][]*CompiledRoute{}, needsName: map[string]bool{}}
	isPlain := map[string]bool{}
	for _, l := range listeners {
		isPlain[l.Name] = l.IsTCP() && l.TLS == nil
		if isPlain[l.Name] && len(l.Hosts) > 0 {
			x.needsName[l.Name] = true
		}
	}
	withHTTP := slices.ContainsFunc(rules, (*CompiledRoute).passesWildcardThrough)
	for _, r := range rules {
		if !r.TCP && !withHTTP {
			continue
		}
		for _, pattern := range match.Hosts(r.Spec.Hosts) {
			key := strings.TrimPrefix(pattern, "*")
			x.byHost[key] = append(x.byHost[key], r)
		}
		if !r.Passthrough {
			continue
		}
		x.needsName[""] = x.needsName[""] || len(r.Spec.Listeners) == 0
		for _, name := range r.Spec.Listeners {
			x.needsName[name] = x.needsName[name] || r.Spec.hasServerNames() || !isPlain[name]
		}
	}
	for _, sameHost := range x.byHost {
		slices.SortFunc(sameHost, compareForTCP)
	}
	return x
}

func (r *CompiledRoute) passesWildcardThrough() bool {
	hasStar := func(host string) bool { return strings.HasPrefix(host, "*") }
	return r.Passthrough && slices.ContainsFunc(match.Hosts(r.Spec.Hosts), hasStar)
}

// compareForTCP orders the rules of one host: TCP before HTTP, and then the older rule first.
func compareForTCP(a, b *CompiledRoute) int {
	rank := map[bool]int{false: 1}
	_, age := older(a, b)
	return cmp.Or(rank[a.TCP]-rank[b.TCP], age)
}

// NeedsServerName reports whether the route of a new connection depends on the server name in its TLS ClientHello,
// before the listener may answer. The listener is a TCP listener or an HTTPS listener.
func (t *Table) NeedsServerName(listener string) bool {
	if t.tcp == nil {
		return false
	}
	return t.tcp.needsName[listener] || (t.tcp.needsName[""] && !t.tcpListeners[listener])
}

// MatchTCP returns the TCP route for a connection to a TCP listener or an HTTPS listener, or nil. serverName is in
// lower case, and empty if the client has sent none. The narrowest host wins, and then the older route.
func (t *Table) MatchTCP(listener string, serverName []byte) *CompiledRoute {
	if t.tcp == nil {
		return nil
	}
	if len(serverName) > maxServerName {
		serverName = nil
	}
	if t.listenerHosts[listener].refusal("", serverName) != 0 {
		return nil
	}
	r := t.firstAt(listener, t.tcp.byHost[string(serverName)])
	for i := 1; r == nil && i <= len(serverName); i++ {
		if i == len(serverName) || serverName[i] == '.' {
			r = t.firstAt(listener, t.tcp.byHost[string(serverName[i:])])
		}
	}
	if r == nil || !r.TCP {
		return nil
	}
	return r
}

// firstAt returns the first rule that is served at a listener, or nil.
func (t *Table) firstAt(listener string, rules []*CompiledRoute) *CompiledRoute {
	atTCP := t.tcpListeners[listener]
	for _, r := range rules {
		isNamed := slices.Contains(r.Spec.Listeners, listener)
		isServed := isNamed
		if !atTCP {
			fitsHTTPListener := r.Passthrough || !r.TCP
			isServed = fitsHTTPListener && (isNamed || len(r.Spec.Listeners) == 0)
		}
		if isServed {
			return r
		}
	}
	return nil
}

// markTCP decides whether a new rule carries TCP connections. Such a rule matches no HTTP request.
//
// Two nodes can each accept a valid edit whose combination is invalid. The rule is broken then, so that it
// neither sends HTTP to a TCP endpoint nor skips a check that only HTTP can make.
func (c *compiler) markTCP(r *CompiledRoute) {
	r.TCP = r.Spec.isTCP(c.tcpListeners)
	r.Passthrough = r.Spec.TLS == tlsPassthrough
	for _, name := range r.Spec.allUpstreams() {
		if s := c.serviceByName[name]; s != nil && (s.Protocol == TCP) != r.TCP {
			r.Broken = cmp.Or(r.Broken, protocolMismatch(name, r.TCP))
		}
	}
	if r.TCP {
		r.conditions = match.Route[CompiledRoute]{}
		if keys := r.Spec.httpKeys(); len(keys) > 0 {
			r.Broken = cmp.Or(r.Broken, "a TCP route cannot have "+strings.Join(keys, " or "))
		}
	}
}

// rivalOf returns another route that gets all connections of a TCP rule, or nil.
func (t *Table) rivalOf(r *CompiledRoute) (rival *CompiledRoute) {
	listeners := r.Spec.Listeners
	if len(listeners) == 0 {
		listeners = []string{""} // any HTTPS listener that no route names
	}
	for _, pattern := range match.Hosts(r.Spec.Hosts) {
		for _, listener := range listeners {
			rival = t.firstAt(listener, t.tcp.byHost[strings.TrimPrefix(pattern, "*")])
			if rival == r {
				return nil
			}
		}
	}
	return rival
}
