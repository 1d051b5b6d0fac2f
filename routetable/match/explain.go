package match

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// Evaluation says which conditions of a match hold for a request.
type Evaluation[R any] struct {
	*Match[R]
	Passed []string
	Failed []string
	// Lost says why another match takes precedence, if the conditions of both matches hold.
	Lost string

	host       string // most specific host pattern that matches; empty = none
	missed     int    // 2 if the host does not match, plus 1 if the path does not
	commonPath int    // how many bytes of the path match from its start
}

// Explain compares r with every match of all routes, so it is too slow for the request path. First
// come the matches that hold, in the order of precedence, then the others, the closest first.
func Explain[R any](all iter.Seq[*Route[R]], r *Request, older Older[R]) []*Evaluation[R] {
	var out []*Evaluation[R]
	for route := range all {
		for i := range route.Matches {
			out = append(out, evaluate(route.Hosts, &route.Matches[i], r))
		}
	}
	slices.SortStableFunc(out, func(a, b *Evaluation[R]) int {
		switch {
		case len(a.Failed)+len(b.Failed) == 0:
			_, order := older.reason(a, b)
			return order
		case len(a.Failed) > 0 && len(b.Failed) > 0:
			return compareCloseness(a, b)
		}
		return cmp.Compare(len(a.Failed), len(b.Failed))
	})
	for i, e := range out {
		if i > 0 && len(e.Failed) == 0 {
			e.Lost, _ = older.reason(out[0], e)
		}
	}
	return out
}

// Prefix returns the length of the path prefix that m matches, or -1 if it does not match by prefix.
func (m *Match[R]) Prefix() int {
	if !m.byPrefix {
		return -1
	}
	return len(m.path)
}

func evaluate[R any](hosts []string, m *Match[R], r *Request) *Evaluation[R] {
	e := &Evaluation[R]{Match: m}
	check := func(holds bool, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		if holds {
			e.Passed = append(e.Passed, text)
		} else {
			e.Failed = append(e.Failed, text)
		}
	}
	for _, pattern := range hosts {
		if HostMatches(pattern, string(r.Host)) && (e.host == "" || compareHosts(pattern, e.host) < 0) {
			e.host = pattern
		}
	}
	if e.host != "" {
		check(true, "host %s", e.host)
	} else {
		check(false, "host %s", strings.Join(hosts, ", "))
		if len(r.Host) > 0 { // a request without a host says nothing about which host is meant
			e.missed = 2
		}
	}
	holds := m.includesBytes(r.Path)
	check(holds, "%s", m.describe())
	for _, excluded := range m.Further.exclusions() {
		check(!excluded.includesBytes(r.Path), "a path outside the excluded %s", excluded.describe())
	}
	e.commonPath = commonPrefix(m.path, string(r.Path))
	if !holds {
		e.missed++
	} else if m.regex != nil {
		e.commonPath = len(r.Path)
	}
	c := cmp.Or(m.Further, &Conditions{})
	if len(c.Listeners) > 0 {
		check(contains(c.Listeners, r.Listener), "listener %s", strings.Join(c.Listeners, ", "))
	}
	if len(c.Methods) > 0 {
		check(contains(c.Methods, r.Method), "method %s", strings.Join(c.Methods, ", "))
	}
	if len(c.Clients) > 0 {
		check(hasClient(r.Fields, c.Clients), "%s", describeClient(r.Fields, c.Clients))
	}
	// Values that the request does not have are not told: they may be secrets.
	for i, v := range c.Headers {
		if !hasHeaders(r.Fields, c.Headers[i:i+1]) {
			check(false, "another value of header %s", v.Name)
			continue
		}
		anyCase := ""
		if v.IgnoreCase {
			anyCase = " in any case"
		}
		sent, _ := r.Fields.Header(v.Name) // v.Value may differ in case
		check(true, "header %s: %s%s", v.Name, sent, anyCase)
	}
	for i, v := range c.Query {
		if !hasQuery(r.Fields, c.Query[i:i+1]) {
			check(false, "another value of query parameter %s", v.Name)
			continue
		}
		sent, _ := r.Fields.Query(v.Name)
		check(true, "query %s=%s", v.Name, sent)
	}
	for i, v := range c.Cookies {
		if !hasCookies(r.Fields, c.Cookies[i:i+1]) {
			check(false, "another value of cookie %s", v.Name)
			continue
		}
		header, _ := r.Fields.Header("cookie")
		sent, _ := Cookie(header, v.Name)
		check(true, "cookie %s=%s", v.Name, sent)
	}
	return e
}

// compareCloseness orders matches that fail: first by host, then by path, then by the number of
// conditions that do not hold.
func compareCloseness[R any](a, b *Evaluation[R]) int {
	return cmp.Or(
		cmp.Compare(a.missed, b.missed),
		cmp.Compare(b.commonPath, a.commonPath),
		cmp.Compare(len(a.Failed), len(b.Failed)),
	)
}

// commonPrefix returns the length of the common start of a and b.
func commonPrefix(a, b string) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// HostMatches reports whether a host fits a canonical pattern: a name, "*.NAME" for all below it, or "*".
func HostMatches(pattern, host string) bool {
	suffix, wild := strings.CutPrefix(pattern, "*")
	return pattern == host ||
		pattern == "*" ||
		(wild && strings.HasSuffix(host, suffix) && len(host) > len(suffix))
}
