package ingress

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

const passthrough = "ssl-passthrough"

// addPassthrough sends the TLS connections for a host to the Service of its path /, if the host's owner asks for that.
// Plain HTTP and the aliases of the host keep their routes.
func (b *builder) addPassthrough(s *server) {
	i := slices.IndexFunc(s.locations, func(l *location) bool {
		return l.path == "/" && l.service != nil && !l.isGuest()
	})
	for _, sh := range s.shares {
		for _, o := range sh.objects {
			switch {
			case !o.isOn(passthrough, false):
			case !b.SSLPassthrough:
				o.ignore(
					passthrough,
					"without --enable-ssl-passthrough, TLS ends at the gateway and the Service gets HTTPS, as in ingress-nginx",
				)
			case strings.HasPrefix(s.host, "*"):
				o.ignore(passthrough, "no effect without an exact host name")
			case sh != s.owner():
				o.tell(
					passthrough,
					"namespace %s owns the host %s, and only the owner can pass its connections through",
					s.owner().namespace,
					s.host,
				)
			case i < 0 && slices.ContainsFunc(s.locations, func(l *location) bool { return l.path == "/" }):
				o.tell(passthrough, "no effect, because the path / of %s is not a Service of this namespace", s.host)
			case i < 0:
				o.ignore(passthrough, "no effect without the path / on %s", s.host)
			default:
				s.isPassthrough = true
			}
		}
	}
	if !s.isPassthrough {
		return
	}
	root := s.locations[i]
	r := routetable.Route{
		Name:      b.name(root.of.Namespace, root.of.Name, fmt.Sprintf("%02d-passthrough", root.number)),
		Hosts:     []string{s.host},
		Listeners: []string{b.listener(httpsPort)},
		TLS:       derive.Passthrough,
		// ingress-nginx has no timeout here.
		Timeouts: &routetable.Timeouts{Idle: new(routetable.Duration(longestTimeout))},
	}
	r.Split = []routetable.Split{{Upstream: b.addTCPUpstream(r.Name, root, ""), Weight: 1}}
	b.plan.AddRoute(root.of.Namespace, r)
	root.of.routes = append(root.of.routes, r.Name)
	s.noteBypassed(root)
}

// noteBypassed reports the paths and access rules that connections to a passthrough host bypass.
func (s *server) noteBypassed(root *location) {
	for _, l := range s.locations {
		if l != root {
			l.of.ignore(
				"path "+l.path,
				"it gets only plain HTTP, because %s passes TLS for %s through",
				root.of.key(),
				s.host,
			)
		}
	}
	const why = "it does not protect HTTPS, which is passed through as in ingress-nginx"
	for _, name := range slices.Sorted(maps.Keys(root.of.values)) {
		isGuard := hasAnyPrefix(name, "auth-url", "auth-type", "auth-tls-secret", "limit-")
		if isGuard || strings.HasSuffix(name, "-source-range") {
			root.of.ignore(name, why)
		}
	}
	guardKeys := []string{
		"global-auth-url",
		"whitelist-source-range",
		"denylist-source-range",
		"block-cidrs",
		"block-user-agents",
		"block-referers",
	}
	for _, key := range guardKeys {
		if root.of.config.value(key, "") != "" {
			root.of.ignore(root.of.config.subject(key), why)
		}
	}
}

// addTCPUpstream adds a TCP upstream for the Service of a location, and returns its name.
func (b *builder) addTCPUpstream(name string, l *location, proxyProtocol string) string {
	t := &translation{builder: b, location: l}
	u := routetable.Upstream{Name: name, Protocol: derive.TCP, ProxyProtocol: proxyProtocol}
	if at := t.endpoint(l, "tcp"); at != "" {
		u.Endpoints = []routetable.Endpoint{{URL: at}}
	}
	if !t.isValid(&u) {
		u.Endpoints = nil
	}
	b.plan.Table.Upstreams = append(b.plan.Table.Upstreams, u)
	return name
}
