package match

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// maxCompared bounds the cost of CoveredBy for tables with very many matches of the same path.
const maxCompared = 64

// CoveredBy returns the match that gets all requests for a host which m would get, or nil. If different
// matches get them, by method, it returns the first. isTie means that only the age of the routes decides.
// m must be in x, and host one of its route's.
func (x *Index[R]) CoveredBy(host string, m *Match[R]) (by *Match[R], isTie bool) {
	h := x.exact[host]
	if suffix, wild := strings.CutPrefix(host, "*."); wild {
		h = x.wildcard[suffix]
	} else if host == "*" {
		h = x.any
	}
	if h == nil {
		return nil, false
	}
	var before []*Match[R]
	for h.precedence > m.Precedence {
		for _, w := range h.mayCover(m) {
			if w.covers(m) {
				before = append(before, w)
			}
		}
		h = h.lower
	}
	for _, w := range h.triedBefore(m) {
		if w.covers(m) {
			before = append(before, w)
		}
	}
	return coveredByAll(before, m)
}

// covers reports whether m accepts all requests of o, methods aside. m must be one of the matches that mayCover or
// triedBefore returns for o.
func (m *Match[R]) covers(o *Match[R]) bool {
	return len(m.Further.exclusions()) == 0 && m.coversPath(o) && m.Further.coversFields(o.Further)
}

// mayCover returns the matches of h that may match all paths of m, which has a lower precedence.
func (h *host[R]) mayCover(m *Match[R]) []*Match[R] {
	first := func(list []*Match[R]) []*Match[R] { return list[:min(len(list), maxCompared)] }
	all := slices.Clone(first(h.regex))
	path := m.path
	if m.regex != nil {
		path = m.literal[:max(0, strings.LastIndexByte(m.literal, '/'))]
	} else if !m.byPrefix {
		all = append(all, first(h.exact[path])...)
	}
	for n := h.prefixes.deepest([]byte(path)); n != nil; n = n.parent {
		all = append(all, first(n.matches)...)
	}
	return all
}

// triedBefore returns matches of the same precedence that are tried before m and may match the same paths.
func (h *host[R]) triedBefore(m *Match[R]) []*Match[R] {
	upTo := func(list []*Match[R]) []*Match[R] {
		list = list[:min(len(list), maxCompared)]
		if end := slices.Index(list, m); end >= 0 {
			return list[:end]
		}
		return list
	}
	switch {
	case m.regex != nil:
		return upTo(h.regex)
	case !m.byPrefix:
		return upTo(h.exact[m.path])
	}
	all := slices.Clone(upTo(h.regex))
	if n := h.prefixes.deepest([]byte(m.path)); n.length == len(m.path) {
		all = append(all, upTo(n.matches)...)
	}
	return all
}

// coveredByAll returns the first of the matches if they accept all methods of m.
func coveredByAll[R any](before []*Match[R], m *Match[R]) (by *Match[R], isTie bool) {
	methods := []string{""} // any other
	if m.Further != nil && len(m.Further.Methods) > 0 {
		methods = m.Further.Methods
	}
	for _, method := range methods {
		i := slices.IndexFunc(before, func(w *Match[R]) bool {
			return w.Further == nil || contains(w.Further.Methods, method)
		})
		if i < 0 {
			return nil, false
		}
		if by == nil {
			by = before[i]
		}
	}
	return by, compareSpecific(by, m) == 0
}

// coversPath reports whether m, which is tried before o, matches all paths that o matches. It may say no
// although it does.
func (m *Match[R]) coversPath(o *Match[R]) bool {
	if m.regex == nil || (o.regex != nil && o.pattern() == m.pattern()) {
		return true // the path is the same, or a prefix of it
	}
	start, isMore, ok := m.openStart()
	if !ok {
		return false
	}
	if o.regex != nil {
		return !isMore && len(start) <= len(o.literal) && strings.HasPrefix(strings.TrimPrefix(o.pattern(), "^"), start)
	}
	path := cmp.Or(o.path, "/")
	return strings.HasPrefix(path, start) && (!isMore || len(path) > len(start))
}

// openStart returns what paths must begin with for a pattern such as /api/.* and whether more has to follow,
// as for /api/.+. It returns false for other patterns.
func (m *Match[R]) openStart() (start string, isMore, ok bool) {
	pattern := strings.TrimSuffix(strings.TrimPrefix(m.pattern(), "^"), "$")
	for _, end := range []string{".*", "(.*)", ".+", "(.+)"} {
		if start, ok = strings.CutSuffix(pattern, end); ok && regexp.QuoteMeta(start) == start {
			return start, strings.Contains(end, "+"), true
		}
	}
	return "", false, false
}

// coversFields reports whether c holds for all requests for which o holds, methods aside. Both may be nil.
func (c *Conditions) coversFields(o *Conditions) bool {
	if c == nil {
		return true
	}
	if o == nil {
		o = &Conditions{}
	}
	other := func(listener string) bool { return !slices.Contains(c.Listeners, listener) }
	if len(c.Listeners) > 0 && (len(o.Listeners) == 0 || slices.ContainsFunc(o.Listeners, other)) {
		return false
	}
	return coversValues(c.Headers, o.Headers) &&
		coversValues(c.Query, o.Query) &&
		coversValues(c.Cookies, o.Cookies) &&
		coversClients(c.Clients, o.Clients)
}

// coversValues reports whether requests with all values of o have those of c.
func coversValues(c, o []Value) bool {
	return !slices.ContainsFunc(c, func(v Value) bool {
		return !slices.ContainsFunc(o, func(w Value) bool {
			if w.Regex != nil {
				return v.Name == w.Name && v.Regex != nil && v.Regex.String() == w.Regex.String()
			}
			return v.Name == w.Name &&
				v.accepts([]byte(w.Value)) &&
				(v.IgnoreCase || !w.IgnoreCase)
		})
	})
}
