package guard

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// Servlet containers ignore everything from a semicolon to the end of its segment, so they serve /admin;x/users as
// /admin/users. FastAPI serves /admin%0A as /admin. DESIGN.md has the complete rule.

// slashInParameter finds a path parameter that ends earlier for a server that decodes slashes first.
var slashInParameter = regexp.MustCompile(`;[^/]*%(?:2F|5C)`)

// RespellLeniently is like Respell, for a path with parameters or a final line break. It also has a result if the request
// would get past an exclusion. Only a path that differs by nothing but its parameters can be handed over.
func (t *Table[R]) RespellLeniently(r *Request, own *Route[R]) (path []byte, canHandOver bool) {
	if !own.Forwards {
		return nil, false
	}
	bare := r.lenientReading()
	path, canHandOver = t.hiddenByParameters(r, bare, own)
	if canHandOver {
		own = t.Describe(t.FindBehindRedirect(bare))
		canHandOver = own.KeepsSlashes || !slashInParameter.Match(r.Path)
	}
	if path != nil && !canHandOver {
		return path, false
	}
	if t.HidesGuard(r, own) || (t.HidesGuard(&bare, own) && !own.NamesSemicolon) {
		return bare.Path, false
	}
	return path, canHandOver
}

// hiddenByParameters is RespellLeniently for a server that ignores nothing else. bare is the lenient reading of r.
func (t *Table[R]) hiddenByParameters(r *Request, bare Request, own *Route[R]) (path []byte, canHandOver bool) {
	path, canHandOver = t.hiddenOnListener(r, bare, own)
	if path != nil || r.Listener != "http" || !own.servesHTTPS() {
		return path, canHandOver
	}
	if other := t.Find(bare); !r.HTTPS && other != nil && own.isReachedThrough(t.Describe(other)) {
		return nil, false
	}
	// The route also serves the listener https, so the guards there count even if a route for http hides them. Handing
	// the request over would lead to that route.
	secure := *r
	secure.Listener = "https"
	bare.Listener = "https"
	path, _ = t.hiddenOnListener(&secure, bare, own)
	return path, false
}

// hiddenOnListener is hiddenByParameters for the routes that can serve a request on the listener of r.
func (t *Table[R]) hiddenOnListener(r *Request, bare Request, own *Route[R]) (path []byte, canHandOver bool) {
	found := t.FindBehindRedirect(bare)
	if found == own.Of || own.NamesSemicolon {
		return nil, false
	}
	if found == nil {
		if t.withholds(own, r, &bare) {
			return bare.Path, false
		}
		return nil, false
	}
	other := t.Describe(found)
	isShared := other.SharesUpstream(own.Of)
	if !own.LacksGuardOf(other) && !own.skipsLimitOf(other) {
		if !isShared && t.isGuardedAtUpstream(own, &bare) {
			return bare.Path, false
		}
		if (isShared && other.forwardsPath()) || !t.withholds(own, r, &bare) {
			return nil, false
		}
	}
	if !other.forwardsPath() || bytes.HasSuffix(r.Path, []byte("%0A")) {
		return bare.Path, false
	}
	return bare.Path, !other.LacksGuardOf(own) && !t.restrictsAsSent(own, other, r, &bare)
}

// isGuardedAtUpstream reports whether bare would meet a guard that own lacks, if no route led it away from the upstream
// of own. A route that sends /admin/reports elsewhere does not make that path public at the upstream of /admin.
func (t *Table[R]) isGuardedAtUpstream(own *Route[R], bare *Request) bool {
	request := bare.forMatch()
	for m := range t.Index.Candidates(request) {
		other := t.Describe(m.Of)
		refusesPath := other.RefusesAll && m.Prefix() != 0
		if (refusesPath || other.SharesUpstream(own.Of)) && m.Admits(request) {
			return own.LacksGuardOf(other)
		}
	}
	return false
}

// withholds reports whether the table means to keep bare, the lenient reading of the request sent, from the upstream of
// own. That is so if a route to that upstream excludes the path. It is also so if own matches only because a class
// with % accepts delimiters: /img/[a-z%.]+\.png is not meant to publish /img/a.jsp as /img/a.jsp;.png.
func (t *Table[R]) withholds(own *Route[R], sent, bare *Request) bool {
	for m := range t.Index.Candidates(bare.forMatch()) {
		if m.Excludes(bare.Path) && own.SharesUpstream(m.Of) {
			return true
		}
	}
	return !own.MatchesAsWritten(sent.Path)
}

// restrictsAsSent reports whether the text of the parameters brings a request under an exclusion or a limit, which it
// would escape if own handed it over to other. Most servers read /users/1;.json as a path that ends with .json.
func (t *Table[R]) restrictsAsSent(own, other *Route[R], sent, bare *Request) bool {
	if other.SharesUpstream(own.Of) {
		return escapesLimit(own, other, bare.Path)
	}
	for m := range t.Index.Candidates(bare.forMatch()) {
		if m.Excludes(sent.Path) && !m.Excludes(bare.Path) && other.SharesUpstream(m.Of) {
			return true
		}
	}
	return false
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
		if path, err := canonical.AppendPath(nil, WithoutParameters(r.SentPath)); err == nil {
			return path
		}
	}
	return WithoutParameters(r.Path)
}

// WithoutParameters returns a path without the parameters of its segments.
func WithoutParameters(path []byte) []byte {
	segments := bytes.Split(path, []byte("/"))
	for i := range segments {
		segments[i], _, _ = bytes.Cut(segments[i], []byte(";"))
	}
	return slices.CompactFunc(bytes.Join(segments, []byte("/")), func(a, b byte) bool { return a == '/' && b == '/' })
}
