package replica

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// entries are sorted by ID, and include tombstones. States share them, so a change makes a copy.
type entries []*entry

// find returns the index of an entry, or where it would be.
func (l entries) find(id routetable.ID) (at int, found bool) {
	return slices.BinarySearchFunc(l, id, func(e *entry, id routetable.ID) int { return e.Compare(id) })
}

// get returns the entry of an object, or nil.
func (l entries) get(id routetable.ID) *entry {
	if at, found := l.find(id); found {
		return l[at]
	}
	return nil
}

// ofKind returns the entries of one kind.
func (l entries) ofKind(kind string) entries {
	from, _ := l.find(routetable.ID{Kind: kind})
	to, _ := l.find(routetable.ID{Kind: kind + "\x00"}) // the next string
	return l[from:to]
}

// filter returns those of the entries for which keep returns true.
func (l entries) filter(keep func(*entry) bool) (kept entries) {
	for _, e := range l {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

// with returns l with more entries, which replace those of the same objects.
func (l entries) with(more entries) entries {
	if len(more) == 0 {
		return l
	}
	all := make(entries, 0, len(l)+len(more))
	for _, e := range more {
		at, found := l.find(e.ID)
		all = append(append(all, l[:at]...), e)
		l = l[at:]
		if found {
			l = l[1:]
		}
	}
	return append(all, l...)
}

// without returns l without some of its entries.
func (l entries) without(gone entries) entries {
	if len(gone) == 0 {
		return l
	}
	return l.filter(func(e *entry) bool { return gone.get(e.ID) == nil })
}
