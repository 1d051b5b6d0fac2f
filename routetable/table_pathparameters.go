package routetable

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// slashInParameter finds a path parameter that ends earlier for a server that decodes slashes first.
var slashInParameter = regexp.MustCompile(`;[^/]*%(?:2F|5C)`)

// ProtectedPath returns the path that a lenient server would serve for a request that has matched rule, if the request
// would thereby get past a guard, a limit or an exclusion of that path. Otherwise it returns nil. Servlet containers
// ignore everything from a semicolon to the end of its segment, so they serve /admin;x/users as /admin/users. FastAPI
// serves /admin%0A as /admin. A rule that asks for a semicolon itself is exempt.
//
// If canHandOver is true, the paths differ only by parameters, and the route of the returned path can serve the request
// without skipping a guard of rule. All other requests with such a path must be rejected.
func (t *Table) ProtectedPath(r *Request, rule *CompiledRoute) (path []byte, canHandOver bool) {
	path, canHandOver = t.protectedPathOnListener(r, rule)
	if path != nil || r.Listener != "http" || !rule.servesHTTPS() {
		return path, canHandOver
	}
	if !r.HTTPS && t.forwardsLenientReading(r, rule) {
		return nil, false
	}
	// The rule also serves the listener https, so the guards there count even if a route for http hides them. Handing the
	// request over would lead to that route.
	secure := *r
	secure.Listener = "https"
	path, _ = t.protectedPathOnListener(&secure, rule)
	return path, false
}

// forwardsLenientReading reports whether the lenient reading of r would reach the upstream of rule anyway.
func (t *Table) forwardsLenientReading(r *Request, rule *CompiledRoute) bool {
	bare := r.lenientReading()
	hit, ok := t.Match(&bare)
	if !ok {
		return false
	}
	return hit.Rule == rule || (hit.Rule.sharesUpstream(rule) && !hit.Rule.RewritesPath())
}

// protectedPathOnListener is ProtectedPath for the routes that can serve a request on the listener of r.
func (t *Table) protectedPathOnListener(r *Request, rule *CompiledRoute) (path []byte, canHandOver bool) {
	if len(rule.Targets) == 0 {
		return nil, false
	}
	hasBreak := bytes.HasSuffix(r.Path, []byte("%0A"))
	bare := r.lenientReading()
	other := t.RouteBehindRedirect(&bare)
	ok := other != nil
	if other == rule || slices.ContainsFunc(rule.Spec.Match, namesSemicolon) {
		return nil, false
	}
	isForwarded := ok && len(other.Targets) > 0 && !other.RewritesPath()
	isGuarded := ok && (rule.missingGuard(other) != noGuard || rule.skipsLimitOf(other))
	reachesUpstream := isForwarded && other.sharesUpstream(rule)
	if !isGuarded && (reachesUpstream || !t.withholds(rule, r, &bare)) {
		return nil, false
	}
	if !isForwarded || hasBreak {
		return bare.Path, false
	}
	if other.missingGuard(rule) != noGuard || t.restrictsAsSent(rule, other, r, &bare) {
		return bare.Path, false
	}
	return bare.Path, other.Spec.EncodedSlashes == "keep" || !slashInParameter.Match(r.Path)
}

// withholds reports whether the table means to keep bare, the lenient reading of the request sent, from the upstream of
// rule. That is so if a route to that upstream excludes the path. It is also so if rule matches only because a class
// with % accepts delimiters: /img/[a-z%.]+\.png is not meant to publish /img/a.jsp as /img/a.jsp;.png.
func (t *Table) withholds(rule *CompiledRoute, sent, bare *Request) bool {
	for m := range t.index.Candidates(bare.forMatch()) {
		if m.Excludes(bare.Path) && m.Of.sharesUpstream(rule) {
			return true
		}
	}
	return !rule.conditions.MatchesAsWritten(sent.Path)
}

// restrictsAsSent reports whether the text of the parameters brings a request under an exclusion or a limit, which it
// would escape if rule handed it over to other. Most servers read /users/1;.json as a path that ends with .json.
func (t *Table) restrictsAsSent(rule, other *CompiledRoute, sent, bare *Request) bool {
	if other.sharesUpstream(rule) {
		return other.skipsLimitOf(rule) && !rule.conditions.MatchesAsWritten(bare.Path)
	}
	for m := range t.index.Candidates(bare.forMatch()) {
		if m.Excludes(sent.Path) && !m.Excludes(bare.Path) && m.Of.sharesUpstream(other) {
			return true
		}
	}
	return false
}

// skipsLimitOf reports whether r leads to an upstream of other without one of the limits of other.
func (r *CompiledRoute) skipsLimitOf(other *CompiledRoute) bool {
	isSkipped := func(name string) bool { return !slices.Contains(r.Spec.Limits, name) }
	return slices.ContainsFunc(other.Spec.Limits, isSkipped) && r.sharesUpstream(other)
}

// namesSemicolon reports whether the path of m has a semicolon outside a character class such as [^;].
func namesSemicolon(m Match) bool {
	text := m.Path + m.PathPrefix + characterClass.ReplaceAllString(m.PathRegex, "")
	return strings.Contains(text, ";") || strings.Contains(strings.ToUpper(text), "%3B")
}

// lenientReading returns r without the parts of its path that some servers ignore.
func (r *Request) lenientReading() Request {
	bare := *r
	bare.Path = r.barePath()
	if bytes.HasSuffix(r.Path, []byte("%0A")) {
		bare.Path = bytes.TrimSuffix(bare.Path, []byte("%0A"))
	}
	return bare
}

// barePath returns the canonical path of r without the parameters of its segments.
func (r *Request) barePath() []byte {
	if r.SentPath != nil {
		if path, err := canonical.AppendPath(nil, withoutParameters(r.SentPath)); err == nil {
			return path
		}
	}
	return withoutParameters(r.Path)
}

// withoutParameters returns a path without the parameters of its segments.
func withoutParameters(path []byte) []byte {
	segments := bytes.Split(path, []byte("/"))
	for i := range segments {
		segments[i], _, _ = bytes.Cut(segments[i], []byte(";"))
	}
	return slices.CompactFunc(bytes.Join(segments, []byte("/")), func(a, b byte) bool { return a == '/' && b == '/' })
}
