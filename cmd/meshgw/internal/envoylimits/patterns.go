package envoylimits

import (
	"slices"
	"strings"
)

func (d *descriptor) isPattern() bool { return strings.Contains(d.value, "*") }

// entry returns the descriptor as an element of routetable.Descriptor.Entries.
func (d *descriptor) entry() string {
	if d.value == "" {
		return d.key
	}
	return d.key + "=" + d.value
}

// joined returns the text by which the service looks the descriptor up.
func (d *descriptor) joined() string {
	if d.value == "" {
		return d.key
	}
	return d.key + "_" + d.value
}

// needsOrder reports whether the limits for these descriptors need an order. The service tries patterns
// in the order of the file, while a node tries the longest first. Limits get an order only if that
// makes a difference, because nodes of version 0.3.0 do not know the key.
func needsOrder(siblings []*descriptor) bool {
	length := func(d *descriptor) int { return len(d.value) - strings.Count(d.value, "*") }
	var earlier []*descriptor
	for _, d := range siblings {
		if d.isPattern() {
			if slices.ContainsFunc(earlier, func(e *descriptor) bool {
				return e.key == d.key && length(e) <= length(d) && mayOverlap(e.value, d.value)
			}) {
				return true
			}
			earlier = append(earlier, d)
		}
		if needsOrder(d.children) {
			return true
		}
	}
	return false
}

// mayOverlap reports whether some text matches both patterns.
func mayOverlap(a, b string) bool {
	first := func(pattern string) string { return pattern[:strings.IndexByte(pattern, '*')] }
	last := func(pattern string) string { return pattern[strings.LastIndexByte(pattern, '*')+1:] }
	startsMatch := strings.HasPrefix(first(a), first(b)) || strings.HasPrefix(first(b), first(a))
	endsMatch := strings.HasSuffix(last(a), last(b)) || strings.HasSuffix(last(b), last(a))
	return startsMatch && endsMatch
}

// capturedKey returns the key of a sibling whose entries the service also matches with the pattern d,
// or "". The service compares KEY_VALUE, so the pattern user=* matches the entry user_id=1.
func capturedKey(d *descriptor, siblings []*descriptor) string {
	if !d.isPattern() {
		return ""
	}
	for _, other := range siblings {
		if strings.HasPrefix(other.key, d.key+"_") && mayOverlap(d.joined(), other.key+"_*") {
			return other.key
		}
	}
	return ""
}
