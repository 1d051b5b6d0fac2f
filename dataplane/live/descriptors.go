package live

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// This file finds the limit for a descriptor of Envoy's rate limit service. The service itself is in package
// ratelimits.

// DescriptorTree finds the limit for a descriptor. The zero value is empty. L is the type of limits.
//
// Each entry of a descriptor is looked up with its value, then among the patterns, then by its key alone. There is no
// way back: a descriptor that goes on after the last level, or ends before it, has no limit. So does Envoy's own service.
type DescriptorTree[L any] struct{ domains map[string]*level[L] }

// DescriptorEntry is one key of a descriptor with its value.
type DescriptorEntry = struct{ Key, Value []byte }

// level has what may follow in a descriptor.
type level[L any] struct {
	limit    *L                     // the limit for a descriptor that ends here; may be nil
	counted  []int                  // positions of the entries whose values limit counts separately
	values   map[keyValue]*level[L] // by key and value
	patterns []*pattern[L]          // in the order in which they are tried
	keys     map[string]*level[L]   // by key alone
}

type keyValue struct{ key, value string }

type pattern[L any] struct {
	key, value string
	parts      []string // what is between the asterisks
	order      int      // the lowest order of the limits that have this pattern here
	next       *level[L]
}

// Add adds the limit for the descriptors that d selects.
func (t *DescriptorTree[L]) Add(d *routetable.Descriptor, limit *L) {
	at := levelAt(&t.domains, d.Domain)
	order := cmp.Or(d.Order, math.MaxInt)
	var counted []int
	for i, entry := range d.Entries {
		key, value, hasValue := strings.Cut(entry, "=")
		switch {
		case !hasValue:
			at = levelAt(&at.keys, key)
		case strings.Contains(value, "*"):
			at = at.addPattern(key, value, order)
		default:
			at = levelAt(&at.values, keyValue{key, value})
			continue
		}
		if !slices.Contains(d.Shared, entry) {
			counted = append(counted, i)
		}
	}
	at.limit = limit
	at.counted = counted
}

// addPattern returns the level that follows a pattern, and keeps the patterns sorted.
func (v *level[L]) addPattern(key, value string, order int) *level[L] {
	p := &pattern[L]{
		key:   key,
		value: value,
		parts: strings.Split(value, "*"),
		order: order,
		next:  &level[L]{},
	}
	isSame := func(o *pattern[L]) bool { return o.key == key && o.value == value }
	if i := slices.IndexFunc(v.patterns, isSame); i >= 0 {
		p = v.patterns[i]
		if p.order <= order {
			return p.next
		}
		p.order = order
		v.patterns = slices.Delete(v.patterns, i, i+1)
	}
	i := sort.Search(len(v.patterns), func(i int) bool {
		other := v.patterns[i]
		return cmp.Or(cmp.Compare(p.order, other.order), cmp.Compare(other.length(), p.length())) < 0
	})
	v.patterns = slices.Insert(v.patterns, i, p)
	return p.next
}

// levelAt returns the level for a key. It makes the level, and the map, if there is none yet.
func levelAt[K comparable, L any](levels *map[K]*level[L], key K) *level[L] {
	if *levels == nil {
		*levels = map[K]*level[L]{}
	}
	if (*levels)[key] == nil {
		(*levels)[key] = &level[L]{}
	}
	return (*levels)[key]
}

// Find returns the limit for a descriptor, or nil. It appends to subject what the limit counts by: the values
// that it counts separately.
func (t *DescriptorTree[L]) Find(domain []byte, entries []DescriptorEntry, subject []byte) (*L, []byte) {
	at := t.domains[string(domain)]
	for i := range entries {
		if at == nil {
			return nil, subject
		}
		e := &entries[i]
		next := at.values[keyValue{string(e.Key), string(e.Value)}]
		if next == nil {
			next = at.byPattern(e)
		}
		if next == nil {
			next = at.keys[string(e.Key)]
		}
		at = next
	}
	if at == nil {
		return nil, subject
	}
	for _, i := range at.counted {
		subject = append(binary.AppendUvarint(subject, uint64(len(entries[i].Value))), entries[i].Value...)
	}
	return at.limit, subject
}

func (v *level[L]) byPattern(e *DescriptorEntry) *level[L] {
	if len(v.patterns) == 0 {
		return nil
	}
	value := string(e.Value)
	for _, p := range v.patterns {
		if p.key == string(e.Key) && p.fits(value) {
			return p.next
		}
	}
	return nil
}

// length returns the length of the pattern without its asterisks.
func (p *pattern[L]) length() int { return len(p.value) - (len(p.parts) - 1) }

func (p *pattern[L]) fits(value string) bool {
	first, last := p.parts[0], p.parts[len(p.parts)-1]
	if len(value) < len(first)+len(last) || !strings.HasPrefix(value, first) || !strings.HasSuffix(value, last) {
		return false
	}
	rest := value[len(first) : len(value)-len(last)]
	for _, part := range p.parts[1 : len(p.parts)-1] {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			return false
		}
	}
	return true
}
