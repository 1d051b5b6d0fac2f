package ratelimit

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// Tree finds the limit for a descriptor. The zero value is empty. L is the type of limits.
//
// Each entry of a descriptor is looked up with its value, then among the patterns, then by its key alone. There is no
// way back: a descriptor that goes on after the last level, or ends before it, has no limit. So does Envoy's own service.
type Tree[L any] struct{ domains map[string]*level[L] }

// level has what may follow in a descriptor.
type level[L any] struct {
	limit    *L                     // nil = none for a descriptor that ends here
	values   map[keyValue]*level[L] // by key and value
	patterns []pattern[L]           // the longest first
	keys     map[string]*level[L]   // by key alone
}

type keyValue struct{ key, value string }

type pattern[L any] struct {
	key   string
	parts []string // what is between the asterisks
	next  *level[L]
}

// Add adds the limit for descriptors of a domain. An entry is KEY=VALUE, where * stands for any text, or KEY.
func (t *Tree[L]) Add(domain string, entries []string, limit *L) {
	at := levelAt(&t.domains, domain)
	for _, e := range entries {
		at = at.add(e)
	}
	at.limit = limit
}

func (v *level[L]) add(entry string) *level[L] {
	key, value, hasValue := strings.Cut(entry, "=")
	switch {
	case !hasValue:
		return levelAt(&v.keys, key)
	case !strings.Contains(value, "*"):
		return levelAt(&v.values, keyValue{key, value})
	}
	parts := strings.Split(value, "*")
	for i := range v.patterns {
		if p := &v.patterns[i]; p.key == key && slices.Equal(p.parts, parts) {
			return p.next
		}
	}
	next := &level[L]{}
	v.patterns = append(v.patterns, pattern[L]{key, parts, next})
	slices.SortStableFunc(v.patterns, func(a, b pattern[L]) int { return cmp.Compare(b.length(), a.length()) })
	return next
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

// Find returns the limit for a descriptor, or nil. It appends to subject what the limit counts by: the values that are
// not given by its descriptor.
func (t *Tree[L]) Find(domain []byte, entries []Entry, subject []byte) (*L, []byte) {
	at := t.domains[string(domain)]
	for i := range entries {
		if at == nil {
			return nil, subject
		}
		e := &entries[i]
		next := at.values[keyValue{string(e.Key), string(e.Value)}]
		if next == nil {
			subject = append(binary.AppendUvarint(subject, uint64(len(e.Value))), e.Value...)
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
	return at.limit, subject
}

func (v *level[L]) byPattern(e *Entry) *level[L] {
	for i := range v.patterns {
		if p := &v.patterns[i]; p.key == string(e.Key) && p.fits(string(e.Value)) {
			return p.next
		}
	}
	return nil
}

func (p *pattern[L]) length() (n int) {
	for _, part := range p.parts {
		n += len(part)
	}
	return n
}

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
