package match

import (
	"cmp"
	"regexp"
	"slices"
)

// maxInterceptors bounds how many other matches sharedPath takes into account for one pair of matches.
const maxInterceptors = 16

// Example returns a path that m accepts, or "" if it finds none.
func (a *Audit[R]) Example(m *Match[R]) string {
	path, _ := a.find([]paths{m.paths}, m.Further.exclusions())
	return path
}

// commonPath returns a path that both matches accept, or "" if it finds none.
func (a *Audit[R]) commonPath(m, o *Match[R]) string {
	path, _ := a.find([]paths{m.paths, o.paths}, slices.Concat(m.Further.exclusions(), o.Further.exclusions()))
	return path
}

// sharedPath returns a path that both matches accept, and that reaches winner on a host. It skips the intended
// paths. exists is false if there is no such path. If the search is given up, the path is empty and exists is true.
func (a *Audit[R]) sharedPath(host string, winner, protected *Match[R], intended ...paths) (path string, exists bool) {
	forbidden := slices.Concat(winner.Further.exclusions(), protected.Further.exclusions(), intended)
	for range maxInterceptors {
		path, isCertain := a.find([]paths{winner.paths, protected.paths}, forbidden)
		if path == "" {
			return "", !isCertain
		}
		earlier := a.interceptor(&Request{Host: []byte(host), Path: []byte(path)}, winner, protected)
		if earlier == nil {
			return path, true
		}
		forbidden = append(forbidden, earlier.paths)
	}
	return "", true
}

// interceptor returns a match that is tried before winner, and takes all requests of protected for the paths that it
// matches. It returns nil if no such match fits the host and path of r.
func (a *Audit[R]) interceptor(r *Request, winner, protected *Match[R]) *Match[R] {
	for m := range a.Index.Candidates(r) {
		if m == winner {
			break
		}
		isTied := m.regex != nil && compareSpecific(m, winner) == 0
		hasMethods := m.Further != nil && len(m.Further.Methods) > 0
		hasExclusions := len(m.Further.exclusions()) > 0
		if !isTied && !hasMethods && !hasExclusions && m.Further.coversFields(protected.Further) {
			return m
		}
	}
	return nil
}

// find is like PathSearch.Find. It tries the literal paths first, which usually saves the search.
func (a *Audit[R]) find(required, forbidden []paths) (path string, isCertain bool) {
	for _, p := range required {
		if p.regex != nil {
			continue
		}
		path = cmp.Or(p.path, "/")
		includes := func(other paths) bool { return other.includes(path) }
		misses := func(other paths) bool { return !other.includes(path) }
		if !slices.ContainsFunc(required, misses) && !slices.ContainsFunc(forbidden, includes) {
			return path, true
		}
	}
	return a.search.Find(asPatterns(required), asPatterns(forbidden))
}

func asPatterns(all []paths) (patterns []string) {
	for _, p := range all {
		switch {
		case p.regex != nil:
			patterns = append(patterns, p.regex.String())
		case p.byPrefix:
			patterns = append(patterns, regexp.QuoteMeta(p.path)+"(?:/.*)?")
		default:
			patterns = append(patterns, regexp.QuoteMeta(p.path))
		}
	}
	return patterns
}
