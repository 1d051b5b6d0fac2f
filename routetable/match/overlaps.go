package match

import (
	"iter"
	"strings"
)

// Overlaps finds the paths that a protected match shares with other routes, where at least one of the two has a pattern.
// Audit.Example usually misses these paths. The work of all its calls is bounded. It is not safe for concurrent use.
type Overlaps[R any] struct {
	Routes []*Route[R]

	audit Audit[R]
	// These lists are by host. Each map is nil until it is needed.
	patterns, literals map[string]rivalList[R]
}

// Paths yields one path for each match that overlaps with protected on a host, and whose route isWanted selects. It leaves
// out the patterns that are deliberate exceptions, and yields the empty path if a search has no result.
func (o *Overlaps[R]) Paths(protected *Match[R], host string, isWanted func(*R) bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		start := protected.Beginning()
		for _, list := range o.listsFor(protected, host) {
			for group := range list.near(start) {
				for i := range group {
					open := &group[i]
					if !isWanted(open.Of) || !open.mayShareRequests(protected, start) ||
						(open.regex != nil && open.namesPathsOf(protected)) {
						continue
					}
					if !yield(o.audit.commonPath(open.Match, protected)) {
						return
					}
				}
			}
		}
	}
}

// listsFor returns the matches of a host that Paths compares with protected.
func (o *Overlaps[R]) listsFor(protected *Match[R], host string) (lists []rivalList[R]) {
	if o.patterns == nil {
		o.patterns = o.indexByHost(true)
	}
	if o.literals == nil && protected.regex != nil {
		o.literals = o.indexByHost(false)
	}
	for _, key := range coveringHosts(host) {
		lists = append(lists, o.patterns[key])
		if protected.regex != nil {
			lists = append(lists, o.literals[key])
		}
	}
	return lists
}

func (o *Overlaps[R]) indexByHost(wantsPatterns bool) map[string]rivalList[R] {
	byHost := map[string]rivalList[R]{}
	for _, route := range o.Routes {
		for i := range route.Matches {
			m := &route.Matches[i]
			if (m.regex != nil) != wantsPatterns {
				continue
			}
			for _, host := range route.Hosts {
				byHost[host] = append(byHost[host], rival[R]{Match: m, start: m.Beginning()})
			}
		}
	}
	for _, list := range byHost {
		list.sort()
	}
	return byHost
}

// coveringHosts returns a host and the wildcards that cover it.
func coveringHosts(host string) []string {
	all := []string{host}
	if host == "*" {
		return all
	}
	for _, suffix, ok := strings.Cut(strings.TrimPrefix(host, "*."), "."); ok; _, suffix, ok = strings.Cut(suffix, ".") {
		all = append(all, "*."+suffix)
	}
	return append(all, "*")
}
