package match

import (
	"iter"
	"slices"
	"sort"
	"strings"
)

// Rivals finds the matches of some routes that may share requests with a given match, without comparing it with all of
// them. It builds its indexes when they are needed, so it is not safe for concurrent use.
type Rivals[R any] struct {
	Routes []*Route[R]

	field  field                    // the condition that tells the most matches apart
	byHost map[string]*rivalTree[R] // by the host patterns of the routes
	within map[string]*rivalTree[R] // by each wildcard that covers these patterns
}

// Within yields the rivals of m whose host is a pattern or lies within it, each with that host.
func (x *Rivals[R]) Within(pattern string, m *Match[R]) iter.Seq2[*Match[R], string] {
	return func(yield func(*Match[R], string) bool) {
		x.build()
		tree := x.byHost[pattern]
		if pattern[0] == '*' {
			tree = x.within[pattern]
		}
		tree.near(x.keysOf(m), m.Beginning(), yield)
	}
}

// Around yields the rivals of m whose host is a pattern or covers it, each with that host.
func (x *Rivals[R]) Around(pattern string, m *Match[R]) iter.Seq2[*Match[R], string] {
	return func(yield func(*Match[R], string) bool) {
		x.build()
		for _, host := range coveringHosts(pattern) {
			if !x.byHost[host].near(x.keysOf(m), m.Beginning(), yield) {
				return
			}
		}
	}
}

func (x *Rivals[R]) build() {
	if x.byHost != nil {
		return
	}
	x.field = commonestField(x.Routes)
	x.byHost = map[string]*rivalTree[R]{}
	x.within = map[string]*rivalTree[R]{}
	for _, route := range x.Routes {
		for i := range route.Matches {
			m := &route.Matches[i]
			keys, start := x.keysOf(m), m.Beginning()
			for _, host := range route.Hosts {
				r := &rival[R]{m, host, start, keys}
				fileRival(x.byHost, host, r, 0)
				for _, pattern := range coveringHosts(host) {
					if pattern[0] == '*' {
						fileRival(x.within, pattern, r, 0)
					}
				}
			}
		}
	}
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

// keysOf returns the value that m requires in the chosen field, and then the segments with which its paths begin. The
// keys are in lower case, and anySegment takes the place of one that is not fixed. Two matches share no request if they
// have different fixed keys at the same position.
func (x *Rivals[R]) keysOf(m *Match[R]) []string {
	segments := m.segments
	if m.regex == nil {
		segments = m.Beginning()
	}
	keys := strings.Split(segments, "/")
	keys[0] = anySegment
	for f, v := range m.Further.fixedValues() {
		if f == x.field {
			keys[0] = strings.ToLower(v)
		}
	}
	return keys
}

// A field is a header, query parameter or cookie.
type field struct {
	kind int // the index in the result of Conditions.values
	name string
}

// values returns the conditions on headers, query parameters and cookies. c may be nil.
func (c *Conditions) values() [3][]Value {
	if c == nil {
		return [3][]Value{}
	}
	return [3][]Value{c.Headers, c.Query, c.Cookies}
}

// fixedValues yields the conditions that are not patterns. c may be nil.
func (c *Conditions) fixedValues() iter.Seq2[field, string] {
	return func(yield func(field, string) bool) {
		for kind, list := range c.values() {
			for _, v := range list {
				if v.Regex == nil && !yield(field{kind, v.Name}, v.Value) {
					return
				}
			}
		}
	}
}

// commonestField returns the field for which the routes require the most different values.
func commonestField[R any](routes []*Route[R]) (best field) {
	values := map[field]map[string]bool{}
	for _, route := range routes {
		for i := range route.Matches {
			for f, v := range route.Matches[i].Further.fixedValues() {
				if values[f] == nil {
					values[f] = map[string]bool{}
				}
				values[f][v] = true
				if len(values[f]) > len(values[best]) {
					best = f
				}
			}
		}
	}
	return best
}

type rival[R any] struct {
	match *Match[R]
	host  string
	start string   // the result of Match.Beginning
	keys  []string // the result of Rivals.keysOf
}

// A rivalTree has the rivals whose first keys fit the keys that lead to it. It grows its branches when a search first
// needs them.
type rivalTree[R any] struct {
	depth    int // the number of keys that lead here
	all      rivalList[R]
	isSorted bool

	ending   rivalList[R]             // the rivals without further keys
	children map[string]*rivalTree[R] // the other rivals, by their next key
	merged   *rivalTree[R]            // all these other rivals, for a search whose next key is not fixed
}

func fileRival[R any](trees map[string]*rivalTree[R], key string, r *rival[R], depth int) {
	if trees[key] == nil {
		trees[key] = &rivalTree[R]{depth: depth}
	}
	trees[key].all = append(trees[key].all, r)
}

// near yields the rivals that fit the keys and the beginning of a match, and reports whether yield wants more. t may be
// nil.
func (t *rivalTree[R]) near(keys []string, start string, yield func(*Match[R], string) bool) bool {
	if t == nil || len(t.all) == 0 {
		return true
	}
	if !t.isSorted {
		slices.SortStableFunc(t.all, func(a, b *rival[R]) int { return strings.Compare(a.start, b.start) })
		t.isSorted = true
	}
	if t.depth == len(keys) {
		return t.all.near(start, yield)
	}
	t.branch()
	if !t.ending.near(start, yield) {
		return false
	}
	if keys[t.depth] == anySegment {
		return t.merged.near(keys, start, yield)
	}
	return t.children[keys[t.depth]].near(keys, start, yield) && t.children[anySegment].near(keys, start, yield)
}

func (t *rivalTree[R]) branch() {
	if t.children != nil {
		return
	}
	t.children = map[string]*rivalTree[R]{}
	t.merged = &rivalTree[R]{depth: t.depth + 1, isSorted: true}
	for _, r := range t.all {
		if len(r.keys) == t.depth {
			t.ending = append(t.ending, r)
			continue
		}
		fileRival(t.children, r.keys[t.depth], r, t.depth+1)
		t.merged.all = append(t.merged.all, r)
	}
}

// A rivalList is sorted by the beginnings of the paths.
type rivalList[R any] []*rival[R]

// near yields the rivals whose beginning is a prefix of start or extends start, and reports whether yield wants more.
func (list rivalList[R]) near(start string, yield func(*Match[R], string) bool) bool {
	for length := 0; length <= len(start) && len(list) > 0; length++ {
		prefix := start[:length]
		list = list[sort.Search(len(list), func(i int) bool { return list[i].start >= prefix }):]
		for len(list) > 0 && (list[0].start == prefix || strings.HasPrefix(list[0].start, start)) {
			if !yield(list[0].match, list[0].host) {
				return false
			}
			list = list[1:]
		}
	}
	return true
}
