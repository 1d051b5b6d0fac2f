package routetable

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/foreign"
	"github.com/meshgw/meshgw/routetable/match"
)

func (v *validator) route(r *Route) {
	v.hasSubdomain = r.hasOnlyWildcardHosts()
	v.hosts("hosts", r.Hosts)
	if v.Bounded("match", len(r.Match)) {
		for i := range r.Match {
			v.match(check.Element("match", i), &r.Match[i], r.isProtected())
		}
	}
	v.anyAudience(r)
	for field, name := range v.Each("listeners", r.Listeners) {
		if !IsName(name) {
			v.errorf(field, "expected the name of a listener, got %q", name)
		}
	}
	for field, name := range v.Each("exempt_from", r.ExemptFrom) {
		if !IsName(name) {
			v.errorf(field, "expected the name of a route, got %q", name)
		}
	}
	if _, err := time.Parse(time.RFC3339, r.Created); err != nil && r.Created != "" {
		v.errorf("created", "expected a time such as 2026-01-31T12:00:00Z, got %q", r.Created)
	}
	v.Range("precedence", int64(valueOr(r.Precedence, 0)), -maxPrecedence, maxPrecedence)
	v.automaticTLS(r)
	v.keyword("encoded_slashes", r.EncodedSlashes, "reject", "keep", "same_route")
	v.keyword("leading_slashes", r.LeadingSlashes, "reject", "merge")
	v.OptionalRange("buffer_body", int64(valueOr(r.BufferBody, 0)), 1<<30)
	v.keyword("upgrade", r.Upgrade, "any", "websocket", "off")
	v.keyword("webdav_destination", r.WebDAVDestination, "endpoint", "client")
	v.accessLog(r.AccessLog)
	v.action(r)
	v.rewrite(r)
	v.foreignTargets(r)
	v.headerOps("request_headers", r.RequestHeaders)
	v.responseHeaders(r)
	v.responseLocation(r.ResponseLocation)
	v.responseCookies(r.ResponseCookies)
	v.cidrs("allow", r.Allow)
	v.cidrs("deny", r.Deny)
	if deniesAll(parseCIDRs(r.Allow), parseCIDRs(r.Deny)) {
		v.warnf(warnDeniesAll, "deny", "denies all clients that the route allows")
	}
	if _, known := priority(r.Priority); !known {
		v.errorf("priority", "expected %s, got %q", priorityKeywords, r.Priority)
	}
	v.limits(r.Limits)
	v.NotEmpty("tenants", r.Tenants)
	v.Bounded("tenants", len(r.Tenants))
	v.NotEmpty("plans", r.Plans)
	for field, plan := range v.Each("plans", r.Plans) {
		v.plan(field, plan)
	}
	if v.Bounded("auth", len(r.Auth)) {
		for i := range r.Auth {
			v.auth(check.Element("auth", i), r, &r.Auth[i])
		}
	}
	if !slices.Contains([]string{"", "any", "all"}, r.Satisfy) {
		v.errorf("satisfy", "expected any or all, got %q", r.Satisfy)
	} else if r.Satisfy != "" && len(r.Auth) == 0 {
		v.errorf("satisfy", "needs auth")
	}
	if r.Team == "" { // see usesOfIdentity
		v.claimHeaders(r)
	}
	v.cors(r.CORS)
	v.compress(r.Compress)
	v.respond("respond", r.Respond)
	v.errorPages(r)
	v.timeouts(r.Timeouts)
	if r.Timeouts != nil && r.Timeouts.Connect != nil {
		v.errorf("timeouts.connect", "only upstreams have a connect timeout: set it on the upstream")
	}
	v.retries(r.Retries)
	if r.Retries != nil && r.Retries.BudgetPercent != nil {
		v.errorf(
			"retries.budget_percent",
			"only upstreams have a retry budget, which all their routes share: set it on the upstream",
		)
	}
	if r.Retries != nil && r.Retries.Wait != nil {
		v.errorf(
			"retries.wait",
			"requests wait in the queue of an upstream, which all its routes share: set it on the upstream",
		)
	}
	if r.MaxBody != nil && *r.MaxBody < 0 {
		v.errorf("max_body", "expected a size, got %d", *r.MaxBody)
	}
}

// deniesAll reports whether deny has all networks of allow. An empty allow stands for all addresses.
func deniesAll(allow, deny []netip.Prefix) bool {
	if len(allow) == 0 {
		allow = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	}
	return !slices.ContainsFunc(allow, func(a netip.Prefix) bool {
		return !slices.ContainsFunc(deny, func(d netip.Prefix) bool {
			return d.Bits() <= a.Bits() && d.Contains(a.Addr())
		})
	})
}

func (v *validator) hosts(at string, hosts []string) {
	if !v.Bounded(at, len(hosts)) {
		return
	}
	for i, host := range hosts {
		field := check.Element(at, i)
		if host != "*" && !IsHostPattern(host) {
			v.errorf(
				field,
				`expected "*", a host name or "*." and a host name, without port, got %q%s`,
				host,
				cmp.Or(listHint(host), asciiHint(host)),
			)
		}
		if slices.ContainsFunc(hosts[:i], func(o string) bool { return strings.EqualFold(o, host) }) {
			v.warnf(warnDuplicate, field, "duplicate host %s", host)
		}
	}
}

// IsHostPattern reports whether s is a host name, or "*." and a host name.
func IsHostPattern(s string) bool {
	name := strings.TrimPrefix(s, "*.")
	return canonical.IsHost(name) && !strings.HasSuffix(name, ".")
}

// listHint returns the end of an error message about a value that seems to be several values.
func listHint(value string) string {
	values := strings.Fields(strings.ReplaceAll(value, ",", " "))
	if len(values) < 2 {
		return ""
	}
	return ": write several values as a list in brackets, such as [a, b]"
}

// asciiHint returns the end of an error message about a host with letters outside ASCII.
func asciiHint(host string) string {
	if strings.ContainsFunc(host, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) }) {
		return ": write it as clients send it, in the form that begins with xn--"
	}
	return ""
}

// automaticTLS checks whether certificates can be ordered for the hosts of a route.
func (v *validator) automaticTLS(r *Route) {
	v.keyword("tls", r.TLS, "auto", "off", tlsPassthrough)
	v.passthrough(r)
	v.tlsAsk(r)
	if r.TLS != "auto" {
		return
	}
	if len(r.Hosts) == 0 && r.TLSAsk == "" {
		v.errorf(
			"tls",
			"automatic certificates need host names: add hosts to the route, or tls_ask for certificates on demand",
		)
	}
	for i, host := range r.Hosts {
		if _, err := netip.ParseAddr(strings.Trim(host, "[]")); (host == "*" && r.TLSAsk == "") || err == nil {
			v.errorf(check.Element("hosts", i), "expected a host name, because of tls: auto, got %q", host)
		}
	}
}

func (v *validator) limits(names []string) {
	if !v.Bounded("limits", len(names)) {
		return
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			v.errorf(check.Element("limits", i), "duplicate limit %s", name)
		}
	}
}

// paths checks the condition on a path. protects says that it selects the requests of a protected route. It returns the
// number of keys that are set.
func (v *validator) paths(at string, p Paths, protects bool) int {
	if p.Path != "" {
		v.Path(at+".path", p.Path)
		v.foreignPath(at, p.Path, false)
	}
	if p.PathPrefix != "" {
		v.Path(at+".path_prefix", p.PathPrefix)
		v.foreignPath(at, p.PathPrefix, true)
	}
	if p.PathRegex != "" {
		v.pathRegex(at+".path_regex", p.PathRegex, protects)
	}
	return v.atMostOne(
		at,
		choice{"path", p.Path != ""},
		choice{"path_prefix", p.PathPrefix != ""},
		choice{"path_regex", p.PathRegex != ""},
	)
}

// pathRegex is stricter with a pattern that protects, because nobody notices the requests that such a pattern misses.
func (v *validator) pathRegex(field, pattern string, protects bool) {
	why := match.CheckRegex(pattern)
	switch {
	case why != "" && strings.Contains(pattern, "(?!"):
		v.errorf(field, "%s: RE2 has no lookahead, so list the exceptions in exclude", why)
	case why != "":
		v.errorf(field, "%s", why)
	case match.MatchesNoPath(pattern):
		v.warnf(
			warnNeverMatches,
			field,
			"matches no request: paths begin with / and have no query, and the pattern must match the whole path",
		)
	case foreign.LooksLikeGlob(pattern):
		v.warnf(
			warnLiteralWildcard,
			field,
			"in a regular expression, * only repeats the character before it: write .* for any text",
		)
	case match.LooksLikePrefix(pattern):
		v.warnf(
			warnPartialRegex,
			field,
			"must match the whole path, not only its beginning: end the pattern with .* to match longer paths too, or with $ if you mean the whole path",
		)
	case protects && foreign.LacksBeginning(pattern):
		v.warnf(
			warnPartialRegex,
			field,
			"must match the whole path, from its first slash: begin the pattern with .* to match it in every directory, or with ^/ if you mean only the top directory",
		)
	case foreign.LooksLikeSearch(pattern), protects && foreign.LacksEnd(pattern):
		v.warnf(
			warnPartialRegex,
			field,
			"must match the whole path, not only a part of it: write .* before and after the pattern to find it anywhere, or put it between ^ and $ if you mean the whole path",
		)
	}
}

func (v *validator) exclusions(at string, list []Paths) {
	if !v.Bounded(at, len(list)) {
		return
	}
	for i, excluded := range list {
		field := check.Element(at, i)
		if v.paths(field, excluded, false) == 0 {
			v.errorf(field, "expected one of path, path_prefix, path_regex, got none")
		}
	}
}

func (v *validator) match(at string, m *Match, protects bool) {
	v.paths(at, m.paths(), protects)
	v.exclusions(at+".exclude", m.Exclude)
	v.methods(at+".methods", m.Methods)
	v.cidrs(at+".client_ip", m.ClientIP)
	if m.Methods != nil && len(m.Methods) == 0 {
		v.warnf(warnEmptyList, at+".methods", "the list is empty, so every method matches")
	} else if slices.Contains(m.Methods, "*") {
		v.warnf(
			warnLiteralWildcard,
			at+".methods",
			"* is not a wildcard here, and matches no usual method: remove methods to match every method",
		)
	} else if m.Methods != nil && covers([]string{"CONNECT", "TRACE", "TRACK"}, m.Methods) {
		v.warnf(
			warnNeverMatches,
			at+".methods",
			"matches no request: the gateway rejects %s",
			strings.Join(m.Methods, ", "),
		)
	}
	v.conditions(at+".headers", m.Headers, true)
	if protects {
		v.foreignHeaderSearches(at+".headers", m.Headers)
	}
	v.conditions(at+".query", m.Query, false)
	v.conditions(at+".cookies", m.Cookies, false)
	for i, c := range m.Cookies {
		field := check.Element(at+".cookies", i)
		if c.Name != "" && !check.IsToken(c.Name) {
			v.errorf(field+".name", "expected the name of a cookie, got %q", c.Name)
		}
		if strings.ContainsAny(c.Value, "; \t") {
			v.warnf(
				warnNeverMatches,
				field+".value",
				"matches no request: values of cookies have neither semicolons nor spaces",
			)
		}
	}
}

func (v *validator) methods(at string, methods []string) {
	usual := []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
	if !v.Bounded(at, len(methods)) {
		return
	}
	for i, m := range methods {
		field := check.Element(at, i)
		switch {
		case !check.IsToken(m):
			v.errorf(field, "expected a method such as GET, got %q%s", m, listHint(m))
		case m != strings.ToUpper(m) && slices.Contains(usual, strings.ToUpper(m)):
			v.errorf(field, "methods are case-sensitive: expected %s, got %q", strings.ToUpper(m), m)
		case m != strings.ToUpper(m):
			v.warnf(
				warnNeverMatches,
				field,
				"the gateway rejects methods that are not in upper case: write %s",
				strings.ToUpper(m),
			)
		case slices.Contains(methods[:i], m):
			v.warnf(warnDuplicate, field, "duplicate method %s", m)
		}
	}
}

func (v *validator) conditions(at string, list []NameValue, headers bool) {
	if !v.Bounded(at, len(list)) {
		return
	}
	seen := map[string]bool{}
	for i, nv := range list {
		field := check.Element(at, i)
		name := nv.Name
		if headers {
			v.HeaderName(field+".name", name)
			name = strings.ToLower(name)
		} else {
			if name == "" {
				v.errorf(field+".name", "expected a name")
			}
			v.exactCase(field, nv)
		}
		if headers && nv.Value != strings.Trim(nv.Value, " \t") {
			v.warnf(
				warnNeverMatches,
				field+".value",
				"matches no request: values of headers neither begin nor end with a space",
			)
		}
		v.foreignValue(field+".value", nv)
		v.atMostOne(field, choice{"value", nv.Value != ""}, choice{"value_regex", nv.ValueRegex != ""})
		if nv.ValueRegex != "" {
			if why := match.CheckRegex(nv.ValueRegex); why != "" {
				v.errorf(field+".value_regex", "%s", why)
			}
		}
		if len(nv.Name)+len(nv.Value) > check.MaxText {
			v.errorf(field, "expected at most %d bytes", check.MaxText)
		}
		if seen[name] {
			v.warnf(warnDuplicate, field, "duplicate condition for %s: only the first one is used", nv.Name)
		}
		seen[name] = true
	}
}

// exactCase rejects ignore_case where values are always compared exactly.
func (v *validator) exactCase(field string, nv NameValue) {
	if nv.IgnoreCase {
		v.errorf(field+".ignore_case", "ignore_case is supported only for headers")
	}
}

func (v *validator) cors(c *CORS) {
	if c == nil {
		return
	}
	if len(c.Origins) == 0 {
		v.errorf("cors.origins", "expected at least one origin")
	}
	for field, o := range v.Each("cors.origins", c.Origins) {
		switch {
		case o == "*" && c.Credentials:
			v.warnf(
				warnCORSAnyOrigin,
				field,
				"* with credentials lets every web page act on behalf of its visitors: list the allowed origins instead",
			)
		case o == "null" && c.Credentials:
			v.errorf(field, "null is not allowed with credentials: any web page can have this origin")
		case o != "*" && o != "null" && !check.IsOrigin(o):
			v.errorf(
				field,
				`expected "*" or an origin such as https://app.example.com, https://*.example.com or capacitor://localhost, got %q`,
				o,
			)
		}
	}
	v.NotEmpty("cors.methods", c.Methods)
	v.methods("cors.methods", c.Methods)
	for field, name := range v.Each("cors.headers", c.Headers) {
		v.HeaderName(field, name)
	}
	for field, name := range v.Each("cors.expose_headers", c.ExposeHeaders) {
		v.HeaderName(field, name)
	}
}

func (v *validator) compress(c *Compress) {
	if c == nil {
		return
	}
	v.NotEmpty("compress.encodings", c.Encodings)
	v.NotEmpty("compress.types", c.Types)
	for field, e := range v.Each("compress.encodings", c.Encodings) {
		if e != "zstd" && e != "gzip" {
			v.errorf(field, "expected zstd or gzip, got %q", e)
		}
	}
	v.OptionalRange("compress.min_bytes", int64(c.MinBytes), 1<<30)
	for field, t := range v.Each("compress.types", c.Types) {
		major, minor, ok := strings.Cut(t, "/")
		if !ok || !check.IsToken(major) || !check.IsToken(minor) {
			v.errorf(field, "expected a media type such as text/html or text/*, got %q", t)
		}
	}
}
