package routetable

import (
	"maps"
	"slices"
	"strings"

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
	if v.Bounded(at+".headers", len(r.Headers)) {
		for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
			v.changeableHeader(at+".headers."+name, name)
			v.HeaderValue(at+".headers."+name, r.Headers[name])
			v.foreignVariables(at+".headers."+name, r.Headers[name], nil)
		}
	}
}
