package routetable

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable/check"
)

const (
	maxALPN = 255 // bytes of a protocol name (RFC 7301)

	// Linux accepts at most 32,767 seconds and 127 probes.
	maxKeepAliveTime   = 9 * time.Hour
	maxKeepAliveProbes = 127
)

// httpKeys returns the keys of the route that only HTTP can use. A new key is among them until TCP routes support it.
func (r *Route) httpKeys() []string {
	keys := r.KeysWithout(OverTCP)
	for i := range r.Split {
		keys = append(keys, keysExcept(check.Element("split", i)+".", &r.Split[i], "upstream", "weight")...)
	}
	return append(keys, keysExcept("timeouts.", r.Timeouts, "idle")...)
}

// allUpstreams yields the field and the name of each upstream that the route refers to.
func (r *Route) allUpstreams() iter.Seq2[string, string] {
	return func(yield func(field, name string) bool) {
		more := r.Upstream == "" || yield("upstream", r.Upstream)
		for i := range r.Split {
			more = more && yield(check.Element("split", i)+".upstream", r.Split[i].Upstream)
		}
		for field, name := range r.tenantUpstreams() {
			more = more && yield(field, name)
		}
		for field, name := range r.modelUpstreams {
			more = more && yield(field, name)
		}
		for i, m := range r.mirrors() {
			more = more && yield(r.mirrorField(i)+".upstream", m.Upstream)
		}
		for i := range r.ErrorPages {
			more = more && yield(check.Element("error_pages", i)+".upstream", r.ErrorPages[i].Upstream)
		}
	}
}

func protocolMismatch(upstream string, isTCPRoute bool) string {
	if isTCPRoute {
		return fmt.Sprintf(
			"upstream %q needs protocol: tcp, because this is a TCP route. A URL in the route's upstream must begin with tcp:// or tls://",
			upstream,
		)
	}
	return fmt.Sprintf(
		"upstream %q has protocol: tcp, so the route must name a listener with protocol: tcp or have tls: passthrough",
		upstream,
	)
}

// tcpRoutes checks that the listeners, upstreams and limits of each route have the route's protocol.
func (v *validator) tcpRoutes(all Objects) {
	tcpListeners := tcpListenersOf(all.Listeners)
	listeners := indexByName(all.Listeners)
	upstreams := indexByName(all.Upstreams)
	limits := indexByName(all.Limits)
	for i, r := range all.Routes {
		isTCP := r.isTCP(tcpListeners)
		for field, name := range r.allUpstreams() {
			if u := upstreams[name]; u != nil && (u.Protocol == protocolTCP) != isTCP {
				v.at("routes", i, r)
				v.crossErrorf(field, "%s", protocolMismatch(name, isTCP))
			}
		}
		if !isTCP {
			continue
		}
		v.at("routes", i, r)
		for _, key := range r.httpKeys() {
			v.crossErrorf(key, "only HTTP routes can have this key, and this route carries TCP connections")
		}
		v.tcpRouteListeners(r, listeners)
		for j, name := range r.Limits {
			if l := limits[name]; l != nil && slices.ContainsFunc(l.Key, needsHTTP) {
				v.crossErrorf(
					check.Element("limits", j),
					"limit %q counts by a key that connections do not have: a TCP route can use client_ip, route or none",
					name,
				)
			}
			if l := limits[name]; l != nil && l.Count != nil {
				v.crossErrorf(
					check.Element("limits", j),
					"limit %q counts by status, which only HTTP responses have: a TCP route cannot list it",
					name,
				)
			}
		}
	}
}

func needsHTTP(limitKey string) bool {
	return !slices.Contains([]string{"client_ip", "route", "none"}, limitKey)
}

func indexByName[P Object](objects []P) map[string]P {
	all := make(map[string]P, len(objects))
	for _, o := range objects {
		all[o.ID().Name] = o
	}
	return all
}

// tcpRouteListeners checks that each listener of a TCP route can serve it.
func (v *validator) tcpRouteListeners(r *Route, listeners map[string]*Listener) {
	isPassthrough := r.TLS == tlsPassthrough
	isAuto := func(name string) bool {
		return listeners[name] != nil && listeners[name].TLS != nil && listeners[name].TLS.Auto
	}
	if r.TLS == "auto" && !slices.ContainsFunc(r.Listeners, isAuto) {
		v.crossErrorf(
			"tls",
			"a TCP listener uses its own certificates unless it has tls.auto: set that key, remove tls, or set tls to passthrough",
		)
	}
	for i, name := range r.Listeners {
		l := listeners[name]
		field := check.Element("listeners", i)
		isCleartextHTTP := l != nil && !l.IsTCP() && l.TLS == nil
		switch {
		case isPassthrough && (name == "http" || isCleartextHTTP):
			v.crossErrorf(
				field,
				"listener %s serves plain HTTP: tls: passthrough needs an HTTPS listener or a listener with protocol: tcp",
				name,
			)
		case isPassthrough:
		case l == nil || !l.IsTCP():
			v.crossErrorf(
				field,
				"listener %s is not a TCP listener like the others: a route serves either TCP connections or HTTP requests",
				name,
			)
		case l.TLS == nil && r.hasServerNames():
			v.crossErrorf(
				"hosts",
				"connections to listener %s have no host name: remove hosts, add tls: passthrough to the route, or add tls to the listener",
				name,
			)
		}
	}
}

// passthrough checks a route if it has tls: passthrough.
func (v *validator) passthrough(r *Route) {
	if r.TLS == tlsPassthrough && !r.hasServerNames() && len(r.Listeners) == 0 {
		v.errorf("tls", "passthrough would take every connection to every HTTPS listener: add hosts or listeners")
	}
}

// tcpListener checks the protocol of a listener, and the keys that depend on it.
func (v *validator) tcpListener(l *Listener) {
	v.keyword("protocol", l.Protocol, "http", protocolTCP)
	if l.TLS == nil {
		return
	}
	if !l.IsTCP() {
		if len(l.TLS.ALPN) > 0 {
			v.errorf(
				"tls.alpn",
				"needs a listener with protocol: tcp, because an HTTPS listener negotiates the version of HTTP itself",
			)
		}
		return
	}
	for i, protocol := range l.TLS.ALPN {
		if protocol == "" || len(protocol) > maxALPN {
			v.errorf(
				check.Element("tls.alpn", i),
				"expected a protocol name of 1 to %d bytes, such as postgresql",
				maxALPN,
			)
		}
	}
	httpsKeys := keysExcept("tls.", l.TLS,
		"certificates", "host_certificates", "client_ca", "client_crl", "client_cert_required", "alpn", "auto")
	for _, key := range httpsKeys {
		v.errorf(key, "only HTTPS listeners can have this key, and this listener has protocol: tcp")
	}
	if l.TLS.ClientCA != "" && !l.TLS.ClientCertRequired {
		v.errorf(
			"tls.client_ca",
			"TCP routes have no auth, so clients without a certificate would be let in: add client_cert_required: true",
		)
	}
}

// tcpUpstream checks the keys of an upstream that depend on whether its protocol is tcp.
func (v *validator) tcpUpstream(u *Upstream) {
	v.keyword("proxy_protocol", u.ProxyProtocol, "v1", "v2")
	check := valueOr(u.HealthCheck, HealthCheck{})
	alpn := valueOr(u.TLS, UpstreamTLS{}).ALPN
	if u.Protocol != protocolTCP {
		for _, key := range []choice{
			{"proxy_protocol", u.ProxyProtocol != ""},
			{"tcp_keepalive", u.TCPKeepAlive != nil},
			{"tls.alpn", alpn != ""},
			{"health_check.strict", check.Strict},
		} {
			if key.isSet {
				v.errorf(key.name, "needs an upstream with protocol: tcp")
			}
		}
		return
	}
	keys := slices.Concat(
		keysExcept("", u, "name", "ignore_warnings", "protocol", "endpoints", "balance", "failover", "health_check",
			"tls", "circuit_breaker", "outlier", "timeouts", "max_connections", "max_pending", "proxy_protocol",
			"tcp_keepalive"),
		keysExcept("timeouts.", u.Timeouts, "connect", "idle"),
		keysExcept("balance.", u.Balance, "policy", "hash", "hash_balance_factor"),
		keysExcept("balance.hash.", valueOr(u.Balance, Balance{}).Hash, "client_ip"),
	)
	for _, key := range keys {
		v.errorf(key, "only HTTP upstreams can have this key, and this upstream has protocol: tcp")
	}
	if len(alpn) > maxALPN {
		v.errorf("tls.alpn", "expected a protocol name of 1 to %d bytes, such as postgresql", maxALPN)
	}
	v.tcpKeepAlive(valueOr(u.TCPKeepAlive, TCPKeepAlive{}))
}

// tcpKeepAlive checks that the kernel accepts the values.
func (v *validator) tcpKeepAlive(k TCPKeepAlive) {
	checkTime := func(field string, d Duration) {
		if d != 0 && (d < Duration(time.Second) || d > Duration(maxKeepAliveTime)) {
			v.errorf(field, "expected 1s to %s, got %s", Duration(maxKeepAliveTime), d)
		}
	}
	checkTime("tcp_keepalive.idle", k.Idle)
	checkTime("tcp_keepalive.interval", k.Interval)
	v.OptionalRange("tcp_keepalive.probes", int64(k.Probes), maxKeepAliveProbes)
}

// tcpEndpoint checks that the scheme of an endpoint fits the protocol of its upstream.
func (v *validator) tcpEndpoint(field string, u *Upstream, a Address) {
	switch isTCP := u.Protocol == protocolTCP; {
	case a.Socket != "":
	case isTCP && !a.TCP:
		v.errorf(field, "protocol tcp needs a URL such as tcp://10.0.1.5:5432 or tls://db.internal:5432, got %q", a.URL)
	case !isTCP && a.TCP:
		v.errorf(field, "%s needs an upstream with protocol: tcp", a.URL)
	}
}
