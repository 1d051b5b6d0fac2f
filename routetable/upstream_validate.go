package routetable

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

func (v *validator) upstream(u *Upstream) {
	if _, known := upstreamProtocol(u.Protocol); !known {
		v.errorf("protocol", "expected http1, h2c, h2 or tcp, got %q", u.Protocol)
	}
	v.tcpUpstream(u)
	v.endpoints(u)
	v.backups(u)
	v.balance(u.Balance)
	v.failover(u.Failover)
	v.errorPercent(u)
	v.healthCheck(u)
	v.onDemand(u)
	v.upstreamTLS(u)
	v.outsideUpstream(u)
	v.keepAlive(u)
	if b := u.CircuitBreaker; b != nil {
		v.OptionalRange("circuit_breaker.consecutive_failures", int64(b.ConsecutiveFailures), 1_000_000)
		v.maxDuration("circuit_breaker.open_for", time.Duration(b.OpenFor), time.Hour)
	}
	if o := u.Outlier; o != nil && o.MaxEjectedPercent != nil {
		v.Range("outlier.max_ejected_percent", int64(*o.MaxEjectedPercent), 0, 100)
	}
	v.timeouts(u.Timeouts)
	t := u.Timeouts
	exceedsDefault := t != nil && t.Request == nil && valueOr(t.Response, 0) > Duration(defaultRequest)
	if exceedsDefault && retriesTimeouts(u.Retries, nil) {
		v.warnf(
			warnResponseTimeout,
			"timeouts.response",
			"is longer than the default request timeout of %v: set timeouts.request, too",
			Duration(defaultRequest),
		)
	}
	v.retries(u.Retries)
	v.restartWait(u)
	v.OptionalRange("max_connections", int64(u.MaxConnections), 1_000_000)
	if u.MaxPending != nil {
		v.Range("max_pending", int64(*u.MaxPending), 0, 1_000_000)
	}
}

// keepAlive checks the reuse of connections. tcpUpstream rejects the key for the protocol tcp.
func (v *validator) keepAlive(u *Upstream) {
	k := u.KeepAlive
	if k == nil {
		return
	}
	if protocol, _ := upstreamProtocol(u.Protocol); protocol.IsHTTP2() {
		v.errorf(
			"keepalive",
			"needs an upstream with protocol: http1, because requests over HTTP/2 always share connections",
		)
	}
	switch {
	case k.IdleTimeout == nil:
	case !valueOr(k.Enabled, true):
		v.errorf("keepalive.idle_timeout", "cannot be combined with enabled: false, because no connection is kept")
	case *k.IdleTimeout < Duration(time.Millisecond) || *k.IdleTimeout > Duration(defaultKeepAlive):
		v.errorf(
			"keepalive.idle_timeout",
			"expected 1ms to %s, got %s: to turn the reuse off, set keepalive.enabled to false",
			Duration(defaultKeepAlive),
			*k.IdleTimeout,
		)
	}
}

// rejectionWords returns the word for what an upstream gets, and says what happens if no endpoint is in service.
func rejectionWords(isTCP bool) (unit, fate string) {
	if isTCP {
		return "connections", "are closed"
	}
	return "requests", "get 503"
}

func (v *validator) endpoints(u *Upstream) {
	unit, fate := rejectionWords(u.Protocol == protocolTCP)
	if len(u.Endpoints) == 0 {
		v.warnf(warnNoEndpoints, "endpoints", "the upstream has no endpoints: all %s to it %s", unit, fate)
	}
	if !v.Bounded("endpoints", len(u.Endpoints)) {
		return
	}
	type place struct{ url, region string }
	seen := map[place]bool{}
	weight := 0
	for i, e := range u.Endpoints {
		field := func(name string) string { return fmt.Sprintf("endpoints[%d].%s", i, name) }
		a, err := parseAddress(e.URL)
		switch protocol, _ := upstreamProtocol(u.Protocol); {
		case err != nil && protocol == TCP && !strings.HasPrefix(e.URL, socketPrefix):
			v.errorf(field("url"), "%v, got %q", errTCPAddress, e.URL)
		case err != nil:
			v.errorf(field("url"), "%v, got %q", err, e.URL)
		case a.Socket != "" && protocol == H2:
			v.errorf(field("url"), "protocol h2 needs TLS, which is not used on unix sockets: use protocol h2c")
		case a.Socket != "" && e.Region != "" && u.Failover != nil && u.Failover.Via == "direct":
			v.errorf(
				field("region"),
				"a unix socket cannot be reached directly from another region: remove region, or set failover.via to mesh",
			)
		case protocol == TCP || a.TCP:
			v.tcpEndpoint(field("url"), u, a)
		case protocol == H2C && a.TLS:
			v.errorf(field("url"), "protocol h2c needs an http:// URL, got %q: use protocol h2 for https://", e.URL)
		case protocol == H2 && !a.TLS:
			v.errorf(field("url"), "protocol h2 needs an https:// URL, got %q: use protocol h2c for http://", e.URL)
		}
		if e.Region != "" && !IsName(e.Region) {
			v.errorf(field("region"), "expected the name of a region, got %q", e.Region)
		}
		w := valueOr(e.Weight, defaultWeight)
		v.Range(field("weight"), int64(w), 0, maxWeight)
		weight += w
		if e.KeepSessions && (u.Balance == nil || u.Balance.Sticky == nil) {
			v.warnf(warnNoEffect, field("keep_sessions"), "has no effect, because the upstream has no balance.sticky")
		}
		p := place{strings.TrimRight(e.URL, "/"), e.Region}
		if seen[p] {
			v.errorf(field("url"), "duplicate endpoint %s in the same region", e.URL)
		}
		seen[p] = true
	}
	if len(u.Endpoints) > 0 && weight == 0 {
		v.warnf(warnNoEndpoints, "endpoints", "all endpoints have weight 0: all %s to the upstream %s", unit, fate)
	}
	if why := u.NoFailoverReason(); why != "" && why != oneEndpoint {
		v.warnf(warnNoFailover, "endpoints", "%s, so %s cannot fail over", why, unit)
	}
}

// backups checks that each backup has another endpoint to stand in for.
func (v *validator) backups(u *Upstream) {
	inRegion := map[string]int{}
	for _, e := range u.Endpoints {
		inRegion[e.Region]++
	}
	for i, e := range u.Endpoints {
		switch field := check.Element("endpoints", i) + ".backup"; {
		case !e.Backup:
		case u.OnDemand != nil:
			v.errorf(
				field,
				"cannot be combined with on_demand, because a running backup would keep the service from being started",
			)
		case len(u.Endpoints) == 1:
			v.warnf(warnNoEffect, field, "has no effect, because the upstream has no other endpoint")
		case e.Region != "" && inRegion[e.Region]+inRegion[""] == 1:
			v.warnf(
				warnNoEffect,
				field,
				"has no effect, because region %s has no other endpoint: its nodes use this endpoint before the endpoints of other regions",
				e.Region,
			)
		}
	}
}

func (v *validator) balance(b *Balance) {
	if b == nil {
		return
	}
	policy, known := balancePolicy(b.Policy)
	if !known {
		v.errorf("balance.policy", "expected %s, got %q", balanceKeywords, b.Policy)
		return
	}
	v.sticky(b.Sticky)
	if policy != ConsistentHash {
		if b.Hash != nil {
			v.errorf("balance.hash", "only the policy consistent_hash uses hash: set this policy, or remove hash")
		}
		if b.HashBalanceFactor != 0 {
			v.errorf(
				"balance.hash_balance_factor",
				"only the policy consistent_hash uses hash_balance_factor: set this policy, or remove the factor",
			)
		}
		return
	}
	if b.HashBalanceFactor != 0 {
		v.Range("balance.hash_balance_factor", int64(b.HashBalanceFactor), 100, 10_000)
	}
	if b.Hash == nil {
		return // the default: the client's address
	}
	v.hash(b.Hash)
}

func (v *validator) hash(h *Hash) {
	v.oneOf(
		"balance.hash",
		choice{"header", h.Header != ""},
		choice{"cookie", h.Cookie != ""},
		choice{"client_ip", h.ClientIP},
		choice{"path", h.Path},
		choice{"query", h.Query != ""},
		choice{"claim", h.Claim != ""},
	)
	if h.Header != "" {
		v.HeaderName("balance.hash.header", h.Header)
	}
	if h.Cookie != "" && !check.IsToken(h.Cookie) {
		v.errorf("balance.hash.cookie", "expected the name of a cookie, got %q", h.Cookie)
	}
	if len(h.Query) > check.MaxText || strings.ContainsAny(h.Query, "?&=") {
		v.errorf("balance.hash.query", "expected the name of a query parameter, got %q", h.Query)
	}
	if h.Claim != "" && !isClaimName(h.Claim) {
		v.errorf("balance.hash.claim", "expected the name of a claim, got %q", h.Claim)
	}
}

func (v *validator) sticky(s *Sticky) {
	if s == nil {
		return
	}
	if s.Header != "" {
		v.sessionHeader(s)
		return
	}
	if s.Cookie != "" && !check.IsToken(s.Cookie) {
		v.errorf("balance.sticky.cookie", "expected the name of a cookie, got %q", s.Cookie)
	}
	if s.MaxAge != 0 && s.MaxAge < Duration(time.Second) {
		v.errorf("balance.sticky.max_age", "expected at least 1s, got %s", s.MaxAge)
	}
	v.keyword("balance.sticky.same_site", s.SameSite, "lax", "strict", "none", "omit")
	v.cookieScope(s)
}

func (v *validator) cookieScope(s *Sticky) {
	isPlain := func(text string) bool {
		return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || r == ';' })
	}
	host := strings.TrimPrefix(s.Domain, ".")
	isDomain := canonical.IsHost(strings.ToLower(host)) && !strings.ContainsAny(host, ":*")
	if s.Domain != "" && !isDomain {
		v.errorf("balance.sticky.domain", "expected a domain such as example.com, got %q", s.Domain)
	}
	isPath := strings.HasPrefix(s.Path, "/") && isPlain(s.Path) && !strings.ContainsAny(s.Path, "?#")
	if s.Path != "" && !isPath {
		v.errorf(
			"balance.sticky.path",
			"expected a percent-encoded path such as /shop, without a semicolon or a query, got %q",
			s.Path,
		)
	}
	hasOwnScope := s.Domain != "" || (s.Path != "" && s.Path != "/")
	if strings.HasPrefix(strings.ToLower(s.Cookie), "__host-") && hasOwnScope {
		v.errorf(
			"balance.sticky.cookie",
			"browsers reject a cookie with the prefix __Host- if it has a domain or a path other than /",
		)
	}
}

func (v *validator) sessionHeader(s *Sticky) {
	const field = "balance.sticky.header"
	switch name := strings.ToLower(s.Header); {
	case s.Cookie != "" || s.MaxAge != 0 || s.SameSite != "" || s.Domain != "" || s.Path != "":
		v.errorf(
			field,
			"sticky sessions with header do not use a cookie: remove header, or remove cookie, domain, path, max_age and same_site",
		)
	case name == "cookie" || name == "set-cookie":
		v.errorf(field, "to use a cookie for sticky sessions, remove header: the gateway then sets its own cookie")
	case name == "x-request-id" || strings.HasPrefix(name, "x-meshgw-"):
		v.errorf(field, "%s cannot carry a session id: the gateway sets it itself", name)
	default:
		v.changeableHeader(field, s.Header)
	}
}

func (v *validator) failover(f *Failover) {
	if f == nil {
		return
	}
	v.keyword("failover.via", f.Via, "mesh", "direct")
	if !v.Bounded("failover.regions", len(f.Regions)) {
		return
	}
	for i, region := range f.Regions {
		field := check.Element("failover.regions", i)
		if !IsName(region) {
			v.errorf(field, "expected the name of a region, got %q", region)
		}
		if slices.Contains(f.Regions[:i], region) {
			v.errorf(field, "duplicate region %s", region)
		}
	}
}

// errorPercent checks failover.error_percent, and rejects it where it could not apply.
func (v *validator) errorPercent(u *Upstream) {
	const field = "failover.error_percent"
	if u.Failover == nil || valueOr(u.Failover.ErrorPercent, 0) == 0 {
		return
	}
	v.Range(field, int64(*u.Failover.ErrorPercent), 0, 100)
	policy, _ := balancePolicy(valueOr(u.Balance, Balance{}).Policy)
	switch {
	case !valueOr(u.Failover.Enabled, true):
		v.errorf(field, "cannot be combined with enabled: false, because no request leaves its region")
	case u.OnDemand != nil && u.Failover.Via != "direct":
		v.errorf(field, "needs via: direct, because an upstream with on_demand has no other failover")
	case u.Protocol == protocolTCP:
		v.errorf(field, "only HTTP upstreams can have this key, and this upstream has protocol: tcp")
	case policy == ConsistentHash:
		v.errorf(field, "cannot be combined with the policy consistent_hash, whose keys stay on their endpoints")
	}
}

func (v *validator) upstreamTLS(u *Upstream) {
	if u.TLS == nil {
		return
	}
	if (u.TLS.Cert == "") != (u.TLS.Key == "") {
		v.errorf("tls", "expected both cert and key, or neither")
	}
	if u.TLS.ServerName != "" {
		v.Host("tls.server_name", u.TLS.ServerName)
	}
	if names := u.TLS.SubjectAltNames; names != nil {
		v.NotEmpty("tls.subject_alt_names", *names)
		for field, name := range v.Each("tls.subject_alt_names", *names) {
			uri, err := url.Parse(name)
			isURI := err == nil && uri.Scheme != "" && uri.Host != ""
			if !canonical.IsHost(strings.TrimPrefix(name, "*.")) && !isURI {
				v.errorf(
					field,
					"expected a host name, an address or a URI such as spiffe://example.com/cart, got %q",
					name,
				)
			}
		}
	}
	if u.TLS.InsecureSkipVerify && (u.TLS.CA != "" || u.TLS.SubjectAltNames != nil) {
		v.errorf(
			"tls.insecure_skip_verify",
			"accepts every certificate, so ca and subject_alt_names would have no effect: remove either this key or those keys",
		)
	} else if u.TLS.InsecureSkipVerify {
		v.warnf(
			warnInsecureTLS,
			"tls.insecure_skip_verify",
			"accepts every certificate: an attacker on the network can read and change the requests",
		)
	}
	article := "an"
	secure := "https://"
	if u.Protocol == protocolTCP {
		article = "a"
		secure = "tls://"
	}
	isForCheck := u.HealthCheck != nil && u.HealthCheck.TLS
	isSecure := func(e Endpoint) bool { return strings.Contains("+"+e.URL, "+"+secure) }
	if !isForCheck && !slices.ContainsFunc(u.Endpoints, isSecure) {
		v.warnf(warnNoEffect, "tls", "no endpoint has %s %s URL, so tls has no effect", article, secure)
	}
}

// timeouts reports timeouts that can never take effect because a longer stage has a shorter
// one.
func (v *validator) timeouts(t *Timeouts) {
	if t == nil {
		return
	}
	for _, d := range []struct {
		name string
		v    *Duration
	}{{"connect", t.Connect}, {"response", t.Response}, {"request", t.Request}, {"idle", t.Idle}} {
		if timeout := valueOr(d.v, 0); timeout > Duration(day) && d.name != "connect" {
			v.errorf("timeouts."+d.name, "expected at most 24h, got %s: write 0s for no limit", timeout)
		} else {
			v.maxDuration("timeouts."+d.name, time.Duration(timeout), day)
		}
	}
	if isLonger(t.Response, t.Request) {
		v.errorf(
			"timeouts.response",
			"%s for one attempt is longer than the request timeout for all attempts, %s",
			*t.Response,
			*t.Request,
		)
	}
	if isLonger(t.Connect, t.Response) {
		v.errorf("timeouts.connect", "%s is longer than the response timeout, %s", *t.Connect, *t.Response)
	}
	if isLonger(t.Connect, t.Request) {
		v.errorf("timeouts.connect", "%s is longer than the request timeout, %s", *t.Connect, *t.Request)
	}
}

// isLonger reports whether a and b are both set, not turned off, and a is longer.
func isLonger(a, b *Duration) bool { return valueOr(a, 0) > 0 && valueOr(b, 0) > 0 && *a > *b }

func (v *validator) maxDuration(field string, d, limit time.Duration) {
	if d < 0 || d > limit {
		v.errorf(field, "expected at most %s, got %s", Duration(limit), Duration(d))
	}
}

func (v *validator) retries(r *Retries) {
	if r == nil {
		return
	}
	v.OptionalRange("retries.attempts", int64(r.Attempts), 10)
	if r.BudgetPercent != nil {
		v.Range("retries.budget_percent", int64(*r.BudgetPercent), 0, 100)
	}
	v.NotEmpty("retries.on", r.On)
	for field, word := range v.Each("retries.on", r.On) {
		if _, known := retryOn(word); !known {
			v.errorf(field, "expected %s, got %q", retryKeywords, word)
		}
	}
}

// restartWait checks retries.wait. tcpUpstream rejects retries for the protocol tcp.
func (v *validator) restartWait(u *Upstream) {
	const field = "retries.wait"
	wait := u.restartWait()
	v.maxDuration(field, wait, time.Minute)
	if wait > 0 && u.OnDemand != nil {
		v.errorf(field, "cannot be combined with on_demand, which has its own wait: remove the key, or set it to 0s")
	}
}

// The code below checks host_header and credentials, the keys of an upstream that is an external API.

func (u *Upstream) sendsEndpointHost() bool {
	return u.HostHeader == "endpoint" || u.Credentials != nil
}

func (v *validator) outsideUpstream(u *Upstream) {
	v.keyword("host_header", u.HostHeader, "client", "endpoint")
	c := u.Credentials
	if c == nil {
		return
	}
	if u.HostHeader == "client" {
		v.errorf(
			"host_header",
			"cannot be client, because the Host header could lead the credential to another service: remove host_header",
		)
	}
	v.changeableHeader("credentials.header", c.Header)
	v.HeaderValue("credentials.prefix", c.Prefix+"x") // the prefix may end with a space
	if name, ok := strings.CutPrefix(c.Secret, "secret:"); !ok || !IsName(name) {
		// The value is not quoted, because it may be the credential itself.
		v.errorf(
			"credentials.secret",
			"expected secret:NAME. Store the credential with meshgw secret put NAME FILE --origin URL",
		)
	}
}

// outsideRoutes reports the keys of routes that the host_header or the credentials of their upstreams would override.
func (v *validator) outsideRoutes(all Objects) {
	if !slices.ContainsFunc(all.Upstreams, (*Upstream).sendsEndpointHost) {
		return
	}
	upstreams := indexByName(all.Upstreams)
	for i, r := range all.Routes {
		for _, name := range r.upstreams() {
			u := upstreams[name]
			if u == nil || !u.sendsEndpointHost() {
				continue
			}
			v.at("routes", i, r)
			if r.Rewrite != nil && r.Rewrite.Host != "" {
				v.crossErrorf(
					"rewrite.host",
					"upstream %q always sends the host of its endpoint, because it has host_header or credentials: remove rewrite.host",
					name,
				)
			}
			if c := u.Credentials; c != nil && r.RequestHeaders.supplies(c.Header) {
				v.warnf(
					warnNoEffect,
					"request_headers",
					"the credential of upstream %q replaces the header %s",
					name,
					strings.ToLower(c.Header),
				)
			}
		}
	}
}

// supplies reports whether ops, which may be nil, sets or adds a header.
func (ops *HeaderOps) supplies(header string) bool {
	isHeader := func(f Field) bool { return strings.EqualFold(f.Name, header) }
	return ops != nil && slices.ContainsFunc(slices.Concat(sortedFields(ops.Set), sortedFields(ops.Add)), isHeader)
}

func (v *validator) onDemand(u *Upstream) {
	d := u.OnDemand
	if d == nil {
		return
	}
	v.calledURL("on_demand.start", d.Start)
	if d.Stop != "" {
		v.calledURL("on_demand.stop", d.Stop)
	} else if d.Idle != 0 {
		v.errorf("on_demand.idle", "has no effect without stop: add stop, or remove idle")
	}
	if d.Idle != 0 && d.Idle < Duration(time.Second) {
		v.errorf("on_demand.idle", "expected at least 1s, got %s", d.Idle)
	}
	v.maxDuration("on_demand.wait", time.Duration(valueOr(d.Wait, 0)), 10*time.Minute)
	if u.Failover != nil && u.Failover.Via == "direct" {
		return
	}
	for i, e := range u.Endpoints {
		if e.Region != "" {
			v.errorf(
				check.Element("endpoints", i)+".region",
				"an upstream with on_demand cannot be reached through the gateways of another region: remove region, or set failover.via to direct",
			)
		}
	}
}

// calledURL checks a URL that nodes call.
func (v *validator) calledURL(field, text string) {
	to, err := url.Parse(text)
	isHTTP := err == nil && (to.Scheme == "http" || to.Scheme == "https")
	if !isHTTP || to.Hostname() == "" || len(text) > check.MaxText || strings.ContainsAny(text, " #") {
		v.errorf(field, "expected a URL such as http://scaler/thumbs/up, got %q", text)
	}
}
