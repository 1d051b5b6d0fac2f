package kong

import "slices"

// orderPatterns gives patterns the order that they have in Kong by regex_priority. meshgw
// prefers the pattern with the longer constant start, then the longer pattern.
func orderPatterns(rules []*rule) {
	patterns := slices.DeleteFunc(slices.Clone(rules), func(r *rule) bool { return r.path.kind != byPattern })
	slices.SortStableFunc(patterns, func(a, b *rule) int { return a.rank.compare(b.rank) }) // lowest priority first
	// later has, for each pattern, the patterns that it must precede.
	later := make([][]*rule, len(patterns))
	x := newIndex()
	inOrder := true
	for n, r := range patterns {
		for _, other := range x.overlapping(r, true) {
			if r.rank.compare(other.rank) > 0 && r.route != other.route {
				later[n] = append(later[n], other)
				inOrder = inOrder && r.path.comparePrecedence(other.path) < 0
			}
		}
		x.add(r)
	}
	if inOrder {
		return
	}
	for n, r := range patterns {
		r.path = r.path.anchored()
		for _, other := range later[n] {
			for len(r.path.text) <= len(other.path.text) {
				r.path = r.path.anchored()
			}
		}
	}
}
