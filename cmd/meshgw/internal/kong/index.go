package kong

import (
	"cmp"
	"slices"
	"strings"
)

// ruleIndex finds rules that may match the same requests: by host, then by the start of the
// path.
type ruleIndex struct {
	byHost map[string]*startIndex
	size   int
}

// startIndex holds rules by the constant start of their paths.
type startIndex struct {
	starts []string // sorted
	rules  map[string][]*rule
}

func newIndex(rules ...*rule) *ruleIndex {
	x := &ruleIndex{byHost: map[string]*startIndex{}}
	for _, r := range rules {
		x.add(r)
	}
	return x
}

func (x *ruleIndex) add(r *rule) {
	r.number = x.size
	x.size++
	for _, host := range hostsOrAny(r.hosts) {
		if x.byHost[host] == nil {
			x.byHost[host] = &startIndex{rules: map[string][]*rule{}}
		}
		x.byHost[host].add(r)
	}
}

func (x *startIndex) add(r *rule) {
	start := r.path.start
	if x.rules[start] == nil {
		at, _ := slices.BinarySearch(x.starts, start)
		x.starts = slices.Insert(x.starts, at, start)
	}
	x.rules[start] = append(x.rules[start], r)
}

// sharingStart returns the rules whose start is a prefix of start, or the other way round.
func (x *startIndex) sharingStart(start string) (found []*rule) {
	if x == nil {
		return nil
	}
	for n := range len(start) {
		found = append(found, x.rules[start[:n]]...)
	}
	at, _ := slices.BinarySearch(x.starts, start)
	for _, longer := range x.starts[at:] {
		if !strings.HasPrefix(longer, start) {
			break
		}
		found = append(found, x.rules[longer]...)
	}
	return found
}

// overlapping returns the rules that may match a request that r matches, in the order in which
// they were added. Without all it leaves out rules with more specific hosts than r.
func (x *ruleIndex) overlapping(r *rule, all bool) (found []*rule) {
	for _, host := range hostsOrAny(r.hosts) {
		for _, wider := range widerHosts(host) {
			found = append(found, x.byHost[wider].sharingStart(r.path.start)...)
		}
		if !all || host[0] != '*' {
			continue
		}
		for narrower, rules := range x.byHost {
			if narrower != host && isWithin(narrower, host) {
				found = append(found, rules.sharingStart(r.path.start)...)
			}
		}
	}
	slices.SortFunc(found, func(a, b *rule) int { return cmp.Compare(a.number, b.number) })
	found = slices.Compact(found)
	return slices.DeleteFunc(found, func(o *rule) bool { return o.superseded || !r.overlaps(o) })
}
