package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"
)

// makesPatterns reports whether the location turns the paths that its namespace has on the host into regular expressions.
func (l *location) makesPatterns() bool { return l.of.isOn("use-regex", false) || l.rewrites() }

// takesAll reports whether the location matches every path.
func (l *location) takesAll() bool {
	return l.path == "/" && (l.share.hasPatterns || l.kind != networkingv1.PathTypeExact)
}

// literalStart returns the text with which all paths of the location begin.
func (l *location) literalStart() string {
	if l.share.hasPatterns {
		return literalStart(l.path)
	}
	return l.path
}

// rewrites reports whether the Service gets another path.
func (l *location) rewrites() bool {
	target := l.of.text("rewrite-target", "")
	return target != "" && target != l.path
}

// pattern converts a path to a regular expression for the table. In ingress-nginx, patterns are case-insensitive and match a
// prefix of the path. The longest pattern is tried first, so every pattern gets the same wrapping.
func pattern(path string) string { return "(?i)(?:" + path + ").*" }

// matches returns the conditions under which a location receives a request.
func (s *server) matches(l *location) []routetable.Match {
	if l.share.hasPatterns {
		// The pattern / matches every path and is tried last, so a prefix has the same effect.
		if l.path == "/" {
			return []routetable.Match{{PathPrefix: "/"}}
		}
		return []routetable.Match{{PathRegex: pattern(l.path)}}
	}
	if l.kind == networkingv1.PathTypeExact {
		return []routetable.Match{{Path: l.path}}
	}
	return []routetable.Match{{PathPrefix: l.path}}
}

// checkPath closes a location whose path the table cannot match. The location then takes all requests that begin like its
// path, because they must not fall through to a location with other access rules. It returns false if no request
// can have the path, such as a plain path with a question mark.
func (t *translation) checkPath() (isServed bool) {
	why := firstError(&routetable.Route{Name: "path", Match: t.route.Match, Respond: closedResponse()})
	if why == "" {
		return true
	}
	exact := &routetable.Route{Name: "path", Match: []routetable.Match{{Path: t.path}}, Respond: closedResponse()}
	if !t.share.hasPatterns && firstError(exact) != "" {
		t.of.report(Unserved, "path "+t.path, "no request can have this path (%s)", why)
		return false
	}
	t.close("path "+t.path, "the gateway cannot match this path (%s)", why)
	start := t.path[:min(len(t.path), 200)]
	isSpecial := func(r rune) bool {
		isPlain := unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("/-_", r)
		return r > unicode.MaxASCII || !isPlain
	}
	if end := strings.IndexFunc(start, isSpecial); end >= 0 {
		start = start[:end]
		if t.share.hasPatterns && end > 1 && strings.ContainsRune("?*{", rune(t.path[end])) {
			start = start[:end-1] // the last letter is optional
		}
	}
	t.route.Match = []routetable.Match{{PathRegex: pattern(start)}}
	t.server.needsRanks = true
	return true
}

// escapePath encodes spaces and letters outside ASCII as clients do. nginx compares decoded paths, and the table does not.
func escapePath(path string) string {
	var b strings.Builder
	for _, c := range []byte(path) {
		if c == ' ' || c > unicode.MaxASCII {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// createdAt returns a creation time for each location, which the table uses to break ties. It is normally the time of the
// Ingress. Patterns of equal length are an exception, because ingress-nginx tries them in reverse alphabetical order.
func (s *server) createdAt() map[*location]string {
	all := slices.Clone(s.locations)
	slices.SortStableFunc(all, func(a, b *location) int {
		return cmp.Or(cmp.Compare(len(b.path), len(a.path)), strings.Compare(b.path, a.path))
	})
	out := make(map[*location]string, len(all))
	var last time.Time
	for i, l := range all {
		at := l.of.CreationTimestamp.UTC()
		tiesWithPrevious := i > 0 && len(all[i-1].path) == len(l.path) && all[i-1].path != l.path
		if l.share.hasPatterns && tiesWithPrevious && !at.After(last) {
			at = last.Add(time.Second)
		}
		last = at
		out[l] = at.Format(time.RFC3339)
	}
	return out
}

// equalPatterns returns the other patterns of l's namespace that are as long as l's pattern, and may match the same paths.
func (s *server) equalPatterns(l *location) (all []*location) {
	for _, o := range s.locations {
		isTied := o.share == l.share && len(o.path) == len(l.path) && o.path != l.path
		if l.share.hasPatterns && isTied && overlap(o.literalStart(), l.literalStart()) {
			all = append(all, o)
		}
	}
	return all
}
