package kong

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// A host is a name, a pattern such as *.example.com, or * for any host. An empty list means
// any host, too.

func hostsOrAny(hosts []string) []string {
	if len(hosts) == 0 {
		return []string{"*"}
	}
	return hosts
}

// isWithin reports whether pattern b matches every host that a matches.
func isWithin(a, b string) bool { return match.HostMatches(b, a) }

// areWithin reports whether the patterns b match every host that the patterns a match.
func areWithin(a, b []string) bool {
	return !slices.ContainsFunc(hostsOrAny(a), func(h string) bool {
		return !slices.ContainsFunc(hostsOrAny(b), func(g string) bool { return isWithin(h, g) })
	})
}

// sharedHosts returns the hosts that both lists match: the narrower one of each pair.
func sharedHosts(a, b []string) (hosts []string) {
	for _, h := range hostsOrAny(b) {
		for _, g := range hostsOrAny(a) {
			narrower := h
			if isWithin(g, h) {
				narrower = g
			} else if !isWithin(h, g) {
				continue
			}
			if !slices.Contains(hosts, narrower) {
				hosts = append(hosts, narrower)
			}
		}
	}
	return hosts
}

// widerHosts returns host and all patterns that match it.
func widerHosts(host string) []string {
	if host == "*" {
		return []string{host}
	}
	all := []string{host}
	for rest := strings.TrimPrefix(host, "*."); ; {
		_, parent, found := strings.Cut(rest, ".")
		if !found {
			return append(all, "*")
		}
		all = append(all, "*."+parent)
		rest = parent
	}
}

// width orders lists of hosts, the widest first. The widest host of a list decides.
func width(hosts []string) int {
	narrowest := 1 << 20
	for _, h := range hostsOrAny(hosts) {
		if h == "*" {
			return 0
		} else if h[0] == '*' {
			narrowest = min(narrowest, len(h))
		}
	}
	return narrowest
}
