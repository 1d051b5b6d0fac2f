package ledger

import (
	"cmp"
	"errors"

	"github.com/meshgw/meshgw/quota/billing"
)

const (
	// MaxExtras is how many keys can have an extra amount, in all months together.
	MaxExtras = 300_000

	// extraGroups is the number of groups in which replicas compare their extra amounts.
	extraGroups = 32
)

// ErrTooManyExtras is returned if there is no room for another extra amount.
var ErrTooManyExtras = errors.New("the mesh has no room for more extra amounts")

// extra is what one key may use beyond its quota. The latest write wins.
type extra struct {
	key     uint64
	month   billing.Month
	amount  int64
	version int64 // the time of the write in milliseconds, or one more than the previous version
}

func (e extra) group() uint64 { return e.key % extraGroups }

func (e extra) hash() uint64 { return hashOf(e.key, uint64(e.amount), uint64(e.version)) }

type extras struct {
	byKey  map[uint64]extra
	hashes [extraGroups]uint64
}

// ExtraChange returns the change that sets the extra amount of a key, for Merge.
func (l *Ledger) ExtraChange(now Now, month billing.Month, key uint64, amount int64) ([]byte, error) {
	old, exists := l.extras.byKey[key]
	if !exists && len(l.extras.byKey) >= MaxExtras {
		return nil, ErrTooManyExtras
	}
	next := extra{key: key, month: month, amount: amount, version: max(now.Wall.UnixMilli(), old.version+1)}
	return appendMessage(nil, fieldExtra, next.fields()), nil
}

// Extras returns the extra amounts by key.
func (l *Ledger) Extras() map[uint64]int64 {
	amounts := make(map[uint64]int64, len(l.extras.byKey))
	for key, e := range l.extras.byKey {
		amounts[key] = e.amount
	}
	return amounts
}

// ExtrasHash returns a value that changes with the extra amounts.
func (l *Ledger) ExtrasHash() uint64 { return hashOf(l.extras.hashes[:]...) }

func (l *Ledger) mergeExtra(theirs extra) {
	own, exists := l.extras.byKey[theirs.key]
	isNewer := cmp.Or(cmp.Compare(theirs.version, own.version), cmp.Compare(theirs.amount, own.amount)) > 0
	if !isNewer || theirs.month < l.oldest {
		return
	}
	if exists {
		l.extras.hashes[own.group()] ^= own.hash()
	}
	l.extras.hashes[theirs.group()] ^= theirs.hash()
	l.extras.byKey[theirs.key] = theirs
	l.changes++
}

func (all *extras) dropBefore(oldest billing.Month) {
	for key, e := range all.byKey {
		if e.month < oldest {
			all.hashes[e.group()] ^= e.hash()
			delete(all.byKey, key)
		}
	}
}
