package match

import (
	"cmp"
	"strings"
)

// Older orders routes whose matches are equally specific, and returns the reason for the order.
type Older[R any] func(a, b *R) (why string, order int)

// compare orders matches of the same host and kind of path by precedence. Prefixes must have the
// same length.
func (older Older[R]) compare(a, b *Match[R]) int {
	order := compareSpecific(a, b)
	if order == 0 {
		_, order = older(a.Of, b.Of)
	}
	return cmp.Or(order, cmp.Compare(a.Order, b.Order))
}

// compareSpecific is Older.compare without the age of the routes.
func compareSpecific[R any](a, b *Match[R]) int {
	methods, headers, query, cookies := compareConditions(a.Further, b.Further)
	return cmp.Or(
		cmp.Compare(b.Precedence, a.Precedence),
		cmp.Compare(a.pathKind(), b.pathKind()),
		cmp.Compare(len(b.literal), len(a.literal)),
		cmp.Compare(b.patternLength(), a.patternLength()),
		methods, headers, query, cookies,
		cmp.Compare(a.Further.clientBreadth(), b.Further.clientBreadth()),
		compareExclusions(a.Further, b.Further),
	)
}

// reason compares any two matches that hold for a request, and returns the reason for the order.
// Nodes of different releases compare these reasons, and the command line puts them into
// sentences, so they must not change.
func (older Older[R]) reason(a, b *Evaluation[R]) (why string, order int) {
	byAge, age := older(a.Of, b.Of)
	methods, headers, query, cookies := compareConditions(a.Further, b.Further)
	for _, c := range []struct {
		why   string
		order int
	}{
		{"the more exact host", compareHosts(a.host, b.host)},
		{"the higher precedence", cmp.Compare(b.Precedence, a.Precedence)},
		{"the more exact kind of path", cmp.Compare(a.pathKind(), b.pathKind())},
		{"the longer prefix", cmp.Compare(b.Prefix(), a.Prefix())},
		{"the longer literal beginning of its pattern", cmp.Compare(len(b.literal), len(a.literal))},
		{"the longer pattern", cmp.Compare(b.patternLength(), a.patternLength())},
		{"a method", methods},
		{"more headers", headers},
		{"more query parameters", query},
		{"more cookies", cookies},
		{"narrower client networks", cmp.Compare(a.Further.clientBreadth(), b.Further.clientBreadth())},
		{"excluded paths", compareExclusions(a.Further, b.Further)},
		{byAge, age},
		{"the earlier place in the route", cmp.Compare(a.Order, b.Order)},
	} {
		if c.order != 0 {
			return c.why, c.order
		}
	}
	return "", 0
}

// compareConditions orders by whether there are methods, and by the numbers of headers, query
// parameters and cookies.
func compareConditions(a, b *Conditions) (methods, headers, query, cookies int) {
	none := Conditions{}
	a, b = cmp.Or(a, &none), cmp.Or(b, &none)
	return cmp.Compare(min(len(b.Methods), 1), min(len(a.Methods), 1)),
		cmp.Compare(len(b.Headers), len(a.Headers)),
		cmp.Compare(len(b.Query), len(a.Query)),
		cmp.Compare(len(b.Cookies), len(a.Cookies))
}

// compareExclusions puts conditions that exclude paths first, because they accept fewer requests.
func compareExclusions(a, b *Conditions) int {
	return cmp.Compare(min(len(b.exclusions()), 1), min(len(a.exclusions()), 1))
}

// compareHosts orders host patterns that match the same host, the most specific first.
func compareHosts(a, b string) int {
	return cmp.Or(
		cmp.Compare(strings.Count(a, "*"), strings.Count(b, "*")),
		cmp.Compare(len(b), len(a)),
	)
}

func (m *Match[R]) patternLength() int {
	if m.regex == nil {
		return 0
	}
	return len(m.written.String())
}

// pathKind orders exact paths before patterns before prefixes.
func (m *Match[R]) pathKind() int {
	switch {
	case m.byPrefix:
		return 2
	case m.regex != nil:
		return 1
	}
	return 0
}
