package envoylimits

import (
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
