package match

import (
	"regexp"
	"slices"
	"strings"
)

// A custom method has a colon inside a segment, and no other delimiter.
var (
	withoutColon   = paths{regex: regexp.MustCompile(`^[^:]*$`)}
	noCustomMethod = paths{regex: regexp.MustCompile(`^(?:.*(?:[!$&'()*+,;=@]|[/:]:|:/).*|.*:)$`)}
)

// CustomMethods returns the matches of others that take a path such as /jobs/7:cancel from a protected route, although
// their pattern as written does not match it: see canonical.WithDelimiters. It returns at most one Bypass for each
// match. Past the bound on the work, it finds no more of them.
func (a *Audit[R]) CustomMethods(protected, others []*Route[R]) (found []Bypass[R]) {
	byHost := indexWidened(others)
	if len(byHost) == 0 {
		return nil
	}
	isFound := map[*Match[R]]bool{}
	for _, route := range protected {
		for _, host := range route.Hosts {
			for i := range route.Matches {
				found = append(found, a.customMethodsOf(&route.Matches[i], host, byHost, isFound)...)
			}
		}
	}
	return found
}

// indexWidened returns, by host, the matches whose patterns canonical.WithDelimiters has widened. The key "*" has all
// of them.
func indexWidened[R any](routes []*Route[R]) map[string]rivalList[R] {
	byHost := map[string]rivalList[R]{}
	for _, route := range routes {
		for i := range route.Matches {
			m := &route.Matches[i]
			if m.written == m.regex {
				continue
			}
			r := rival[R]{Match: m, hosts: route.Hosts, start: m.Beginning()}
			byHost["*"] = append(byHost["*"], r)
			for _, host := range route.Hosts {
				if host != "*" {
					byHost[host] = append(byHost[host], r)
				}
			}
		}
	}
	for _, list := range byHost {
		list.sort()
	}
	return byHost
}

// customMethodsOf returns the ways around one protected match for one of its hosts. It skips and extends isFound.
func (a *Audit[R]) customMethodsOf(
	protected *Match[R], host string, byHost map[string]rivalList[R], isFound map[*Match[R]]bool,
) (found []Bypass[R]) {
	rivals := byHost[host]
	if strings.HasPrefix(host, "*") {
		rivals = byHost["*"]
	}
	start := protected.Beginning()
	for group := range rivals.near(start) {
		for i := range group {
			open := &group[i]
			at := slices.IndexFunc(open.hosts, func(h string) bool { return h == host || HostMatches(host, h) })
			if at < 0 || isFound[open.Match] {
				continue
			}
			if !a.LacksGuard(open.Of, protected.Of) || !open.mayShareRequests(protected, start) {
				continue
			}
			openHost := open.hosts[at]
			written := paths{regex: open.written}
			path, _ := a.sharedPath(openHost, open.Match, protected, written, withoutColon, noCustomMethod)
			if path != "" && a.isNext(&Request{Host: []byte(openHost), Path: []byte(path)}, open.Match, protected) {
				isFound[open.Match] = true
				found = append(found, Bypass[R]{Protected: protected, Open: open.Match, Path: path})
			}
		}
	}
	return found
}

// isNext reports whether winner is tried before protected, and protected could get r if winner did not match.
func (a *Audit[R]) isNext(r *Request, winner, protected *Match[R]) bool {
	hasWon := false
	for m := range a.Index.Candidates(r) {
		switch {
		case m == protected:
			return hasWon
		case m == winner:
			hasWon = true
		case m.Further == nil:
			return false
		}
	}
	return false
}
