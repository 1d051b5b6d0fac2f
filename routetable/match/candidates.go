package match

import (
	"iter"
	"slices"
	"strings"
)

// Candidates yields the matches whose host and path fit a request, in the order in which Find tries them. It does not
// test their other conditions or their exclusions. It is slower than Find.
func (x *Index[R]) Candidates(r *Request) iter.Seq[*Match[R]] {
	return func(yield func(*Match[R]) bool) {
		for _, h := range x.hostsFor(string(r.Host)) {
			for ; h != nil; h = h.lower {
				if !h.candidates(r.Path, yield) {
					return
				}
			}
		}
	}
}

// hostsFor returns the entries that apply to a host, the most specific first. Some of them are nil.
func (x *Index[R]) hostsFor(name string) []*host[R] {
	all := []*host[R]{x.exact[name]}
	for _, suffix, ok := strings.Cut(name, "."); ok; _, suffix, ok = strings.Cut(suffix, ".") {
		all = append(all, x.wildcard[suffix])
	}
	return append(all, x.any)
}

// candidates yields the matches of h for a path, and reports whether yield wants more.
func (h *host[R]) candidates(path []byte, yield func(*Match[R]) bool) bool {
	lists := [][]*Match[R]{h.exact[string(path)], h.regex}
	for n := h.prefixes.deepest(path); n != nil; n = n.parent {
		lists = append(lists, n.matches)
	}
	return !slices.ContainsFunc(lists, func(list []*Match[R]) bool {
		return slices.ContainsFunc(list, func(m *Match[R]) bool { return m.includesBytes(path) && !yield(m) })
	})
}

// Admits reports whether a request meets the conditions of m apart from the host and the path, and is not excluded.
func (m *Match[R]) Admits(r *Request) bool { return m.Further.admit(r) }

// Excludes reports whether one of the exclusions of m matches a path.
func (m *Match[R]) Excludes(path []byte) bool { return m.Further != nil && m.Further.excludes(path) }

// MatchesAsWritten reports whether a path fits one of the matches of r without the help of canonical.WithDelimiters.
func (r *Route[R]) MatchesAsWritten(path []byte) bool {
	return slices.ContainsFunc(r.Matches, func(m Match[R]) bool {
		return m.includesBytes(path) && (m.written == m.regex || m.written.Match(path))
	})
}
