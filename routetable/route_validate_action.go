package routetable

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/cachespec"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// action checks that a route has exactly one action.
func (v *validator) action(r *Route) {
	v.oneOf("", r.actions()...)
	v.features(r)
	v.rateLimits(r)
	v.gather(r)
	v.split(r.Split)
	v.tenantUpstreams(r)
	v.byModel(r)
	proxied := r.forwards()
	v.atMostOne("", choice{"mirror", r.Mirror != nil}, choice{"mirrors", r.Mirrors != nil})
	if !v.Bounded("mirrors", len(r.Mirrors)) {
		return
	}
	for i, m := range r.mirrors() {
		field := r.mirrorField(i)
		if !proxied {
			v.errorf(field, "the route sends no requests to an upstream that could be mirrored")
		}
		if !(m.Percent >= 0 && m.Percent <= 100) {
			v.errorf(field+".percent", "expected 0 to 100, got %v", m.Percent)
		}
	}
}

// mirrors returns all mirrors of a route.
func (r *Route) mirrors() []Mirror {
	if r.Mirror != nil {
		return []Mirror{*r.Mirror}
	}
	return r.Mirrors
}

// mirrorField returns the field of one of the mirrors.
func (r *Route) mirrorField(i int) string {
	if r.Mirror != nil {
		return "mirror"
	}
	return check.Element("mirrors", i)
}

func (v *validator) split(split []Split) {
	if split == nil || !v.Bounded("split", len(split)) {
		return
	}
	total := 0
	for i, s := range split {
		field := check.Element("split", i)
		v.Range(field+".weight", int64(s.Weight), 0, maxWeight)
		total += s.Weight
		v.headerOps(field+".request_headers", s.RequestHeaders)
		v.headerOps(field+".response_headers", s.ResponseHeaders)
		v.oneOf(field, choice{"upstream", s.Upstream != ""}, choice{"respond", s.Respond != nil})
		v.respond(field+".respond", s.Respond)
		if s.Respond != nil && s.Respond.Monitor != nil {
			v.errorf(field+".respond.monitor", "cannot be used in split: give the health check a route of its own")
		}
		if s.KeepSessions && s.Respond != nil {
			v.errorf(field+".keep_sessions", "cannot be combined with respond")
		}
		if s.Upstream != "" && slices.ContainsFunc(split[:i], func(o Split) bool { return o.Upstream == s.Upstream }) {
			v.errorf(field+".upstream", "duplicate upstream %s", s.Upstream)
		}
	}
	if total <= 0 {
		v.errorf("split", "all weights are 0: expected at least one above 0")
	}
}

func (v *validator) rewrite(r *Route) {
	if w := r.Rewrite; w != nil {
		if r.Redirect != nil {
			v.errorf("rewrite", "cannot be combined with redirect")
		}
		if r.Respond != nil {
			v.errorf("rewrite", "cannot be combined with respond")
		}
		v.pathChange("rewrite", w.Path, w.PathPrefix)
		if w.PathPrefix != nil {
			v.prefixRewrite(r)
		}
		if w.Host != "" {
			v.rewriteHost(w.Host)
		}
		v.pathTemplate("rewrite", r, w)
		v.pathFormat("rewrite", r, w)
		v.query("rewrite.query", r, w.Query)
		if *w == (Rewrite{}) {
			v.errorf("rewrite", "expected path, path_prefix, path_template, path_format, query or host")
		}
	}
	d := r.Redirect
	if d == nil {
		return
	}
	v.pathChange("redirect", d.Path, d.PathPrefix)
	v.pathTemplate("redirect", r, d.asRewrite())
	v.pathFormat("redirect", r, d.asRewrite())
	v.query("redirect.query", r, d.Query)
	for _, i := range notByPrefix(r) {
		if d.PathPrefix != nil {
			v.errorf(
				"redirect.path_prefix",
				"match[%d] does not match by path_prefix, so there is no prefix to replace",
				i,
			)
		}
	}
	v.keyword("redirect.scheme", d.Scheme, "http", "https")
	if d.Host != "" {
		v.redirectHost(r)
	}
	v.OptionalRange("redirect.port", int64(d.Port), 65535)
	if !slices.Contains([]int{0, 301, 302, 303, 307, 308}, d.Status) {
		v.errorf("redirect.status", "expected 301, 302, 303, 307 or 308, got %d", d.Status)
	}
	keepsURL := d.Scheme == "" && d.Port == 0 && *d.asRewrite() == (Rewrite{})
	if keepsURL && !d.AllowLoop {
		v.errorf("redirect", "redirects to the same URL: set scheme, host, port, path or path_prefix")
	}
}

// prefixRewrite reports matches whose path is not rewritten, because they do not match by
// prefix. It is an error if no match does, else a warning.
func (v *validator) prefixRewrite(r *Route) {
	others := notByPrefix(r)
	const message = "match[%d] does not match by path_prefix, so the path of its requests is not changed"
	for _, i := range others {
		if len(others) == len(r.Match) {
			v.errorf("rewrite.path_prefix", message, i)
		} else {
			v.warnf(warnNoEffect, "rewrite.path_prefix", message, i)
		}
	}
}

// notByPrefix returns the indexes of matches by exact path or pattern.
func notByPrefix(r *Route) (all []int) {
	for i := range r.Match {
		if m := &r.Match[i]; m.Path != "" || m.PathRegex != "" {
			all = append(all, i)
		}
	}
	return all
}

// pathChange checks the new path of a rewrite or redirect.
func (v *validator) pathChange(at, path string, prefix *string) {
	if path != "" {
		v.pathWithoutQuery(at+".path", path)
	}
	v.atMostOne(at, choice{"path", path != ""}, choice{"path_prefix", prefix != nil})
	if prefix != nil && *prefix != "" {
		v.Path(at+".path_prefix", *prefix)
	}
}

func (v *validator) respond(at string, r *Respond) {
	if r == nil {
		return
	}
	v.Range(at+".status", int64(r.Status), 200, 599)
	if len(r.Body) > maxRespond {
		v.errorf(at+".body", "expected at most %d bytes, got %d", maxRespond, len(r.Body))
	}
	if !strings.Contains(r.Body, "<") { // the scripts of a page have variables of their own
		v.foreignVariables(at+".body", r.Body, nil)
	}
	if r.Body != "" && (r.Status == 204 || r.Status == 304) {
		v.errorf(at+".body", "a response with status %d cannot have a body", r.Status)
	}
	if m := r.Monitor; m != nil {
		if m.Upstream == "" {
			v.errorf(at+".monitor.upstream", "expected the name of an upstream")
		}
		v.Range(at+".monitor.min_endpoints", int64(cmp.Or(m.MinEndpoints, 1)), 1, 1_000_000)
	}
	if v.Bounded(at+".headers", len(r.Headers)) {
		for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
			v.changeableHeader(at+".headers."+name, name)
			v.HeaderValue(at+".headers."+name, r.Headers[name])
			v.foreignVariables(at+".headers."+name, r.Headers[name], nil)
		}
	}
}

// monitored returns the name of the upstream by whose health the route responds, or "".
func (r *Route) monitored() string {
	if r.Respond == nil || r.Respond.Monitor == nil {
		return ""
	}
	return r.Respond.Monitor.Upstream
}

// files checks how a route's static files fit its other keys.
func (v *validator) files(r *Route) {
	if r.Files == nil {
		return
	}
	switch isProxied := r.forwards(); {
	case r.Files.PassMissing && !isProxied:
		v.errorf("files.pass_missing", "needs upstream or split, which gets the requests for missing files")
	case !r.Files.PassMissing && isProxied:
		v.errorf("files", "to send only the requests for missing files to the upstream, add pass_missing: true")
	}
	if r.Files.NotFound != "" && slices.ContainsFunc(r.ErrorPages, isPageForMissingFiles) {
		v.warnf(
			warnNoEffect,
			"files.not_found",
			"has no effect, because a page in error_pages also matches 404 and takes precedence",
		)
	}
}

// accelRedirect checks how accel_redirect fits the other keys of a route.
func (v *validator) accelRedirect(r *Route) {
	switch {
	case r.AccelRedirect == nil:
	case !r.forwards():
		v.errorf("accel_redirect", "needs upstream or split, whose responses name the files")
	case r.Cache != nil:
		v.errorf(
			"accel_redirect",
			"cannot be combined with cache, which would store the upstream's empty response instead of the file",
		)
	}
}

func isPageForMissingFiles(p ErrorPage) bool {
	matches := func(word string) bool { return word == "404" || word == "4xx" || word == "file_not_found" }
	return p.isForGateway() && (len(p.On) == 0 || slices.ContainsFunc(p.On, matches))
}

// cache checks how a route's cache fits its other keys.
func (v *validator) cache(r *Route) {
	if r.Cache == nil {
		return
	}
	if !r.forwards() {
		v.errorf("cache", "needs upstream or split, because only the responses of upstreams are stored")
	}
	if r.Team == "" { // see usesOfIdentity
		v.cacheClaims(r)
	}
}

func (v *validator) cacheClaims(r *Route) {
	if r.Cache == nil {
		return
	}
	isClaim := func(s string) bool { return strings.HasPrefix(s, cachespec.PerClaim+":") }
	if i := slices.IndexFunc(r.Cache.Per, isClaim); i >= 0 && !r.suppliesClaims() {
		v.warnf(
			warnNoClaims,
			check.Element("cache.per", i),
			"the claim is always missing, because the route verifies no claims: add auth with jwt, login or introspect",
		)
	}
}

// maxGathered is how many parts a response may have: the node makes a request for each.
const maxGathered = 16

func (v *validator) gather(r *Route) {
	if r.Gather == nil {
		return
	}
	if n := len(r.Gather); n == 0 || n > maxGathered {
		v.errorf("gather", "expected 1 to %d parts, got %d", maxGathered, n)
		return
	}
	names := map[string]bool{}
	for i, part := range r.Gather {
		at := check.Element("gather", i)
		if !IsName(part.Name) {
			v.errorf(
				at+".name",
				"expected a name of up to %d letters, digits, dots, dashes and underscores, got %q",
				MaxName,
				part.Name,
			)
		}
		if names[part.Name] {
			v.errorf(at+".name", "duplicate name %s", part.Name)
		}
		names[part.Name] = true
		path, query, _ := strings.Cut(part.Path, "?")
		v.Path(at+".path", path)
		if _, err := canonical.ParseTarget(nil, []byte("/?"+query)); err != nil {
			v.errorf(at+".path", "the query is malformed: %q", query)
		}
		v.gatheredGroups(r, at+".path", part.Path)
	}
	v.rejectForwardingKeys(r, "gather", "set it on the routes that serve the gathered paths")
}

// gatheredGroups warns of a $1 in the path of a part that is not replaced. It is no error, because such a path is
// valid with a literal dollar sign.
func (v *validator) gatheredGroups(r *Route, field, path string) {
	groups := parsePartTemplate(path).groups()
	if len(groups) == 0 {
		return
	}
	switch highest, has := slices.Max(groups), r.sharedGroups(); {
	case has == 0:
		v.warnf(
			warnLiteralGroup,
			field,
			"$%d is not replaced: that needs a path_regex with groups, and the same path_regex in every match",
			highest,
		)
	case highest > has:
		v.warnf(
			warnLiteralGroup,
			field,
			"no group in this path is replaced: $%d refers to group %d of path_regex, which has %d",
			highest,
			highest,
			has,
		)
	}
}
