package bans

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/gaissmai/bart"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

const (
	// MaxBans is the limit of bans that one node sets. After a partition both sides may
	// have reached it, so a List accepts twice as many from other nodes.
	MaxBans = 10_000

	// maxTombstones bounds the tombstones of lifted bans. The map is tracked, so a ban does not return when its
	// tombstone is dropped.
	maxTombstones = 1000
)

// ErrFull is returned by Put if there are MaxBans bans.
var ErrFull = errors.New("the mesh has the maximum number of bans: remove some first")

// List holds the bans of the mesh and replicates them. If two nodes ban the same prefix,
// the ban with the higher Lamport version wins. Each node drops a ban when it ends. Nodes send
// each other the remaining time of a ban and not its end, so that their clocks may differ. A List
// is safe for concurrent use.
type List struct {
	bans *crdt.Map

	mu     sync.Mutex           // guards the fields below
	newest uint64               // the highest version seen
	expiry map[string]time.Time // when each live ban expires, by this node's clock
	// lifted has the time at which each lifted ban would have expired. The ban has a tombstone until then.
	lifted map[string]time.Time
	ended  ended
}

// NewList returns an empty List.
func NewList() *List {
	bounds := crdt.Bounds{Entries: 2 * MaxBans, Graves: maxTombstones, Key: 64, Value: 4 * maxText}
	check := func(key string, value []byte) error {
		_, err := decode(key, value)
		return err
	}
	bans := crdt.NewExpiringMap(bounds, check, crdt.Expiry{End: endOf, Slack: uint64(keepEnded.Milliseconds())})
	return &List{expiry: map[string]time.Time{}, lifted: map[string]time.Time{}, bans: bans}
}

// Put bans b.Prefix for b.For, starting now. It replaces an earlier ban of the same prefix.
func (l *List) Put(now time.Time, b Ban) error {
	change, err := l.PreparePut(now, b)
	if err != nil {
		return err
	}
	return l.Merge(now, change)
}

// PreparePut returns a message for Merge that does what Put does, and changes nothing itself. The message can
// also be appended to a Snapshot.
func (l *List) PreparePut(now time.Time, b Ban) (change []byte, err error) {
	b.For = b.For.Truncate(time.Millisecond)
	if err := b.Check(); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	key := b.Prefix.String()
	if _, known := l.expiry[key]; !known && len(l.expiry) >= MaxBans {
		return nil, ErrFull
	}
	change = l.bans.PreparePut(key, versionFloor(now), b.encode())
	return appendRemaining(change, protowire.AppendVarint(nil, uint64(b.For.Milliseconds()))), nil
}

// versionFloor returns the lowest version of a change. It follows the clock, because a node that is cut off has
// not seen the newest versions.
func versionFloor(now time.Time) uint64 { return uint64(max(0, now.UnixMilli())) }

// Remove deletes the ban of a prefix for all nodes. It returns the ban, and false if there
// is none.
func (l *List) Remove(now time.Time, p netip.Prefix) (Ban, bool) {
	b, change := l.PrepareRemove(now, p)
	return b, change != nil && l.Merge(now, change) == nil
}

// PrepareRemove is to Remove what PreparePut is to Put. change is nil if the prefix is not banned.
func (l *List) PrepareRemove(now time.Time, p netip.Prefix) (b Ban, change []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b, ok := l.get(now, p.String())
	if !ok {
		return b, nil
	}
	return b, l.bans.PrepareDelete(p.String(), versionFloor(now))
}

// Expire drops the bans that have ended. It returns when the next one ends, or zero if there is
// none.
func (l *List) Expire(now time.Time) (next time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended.forget(now)
	l.forgetEnded(now)
	for key, end := range l.expiry {
		switch {
		case !end.After(now):
			l.end(now, key)
			delete(l.expiry, key)
		case next.IsZero() || end.Before(next):
			next = end
		}
	}
	for key, end := range l.lifted {
		if !end.After(now) {
			l.end(now, key)
			delete(l.lifted, key)
		}
	}
	if len(l.expiry) == 0 { // a Go map never shrinks
		l.expiry = map[string]time.Time{}
	}
	return next
}

// forgetEnded forgets the writers whose bans have ended long ago. A node that was suspended can still have such
// bans, and drops them here.
func (l *List) forgetEnded(now time.Time) {
	for _, key := range l.bans.ForgetEnded(versionFloor(now)) {
		delete(l.expiry, key)
	}
}

func (l *List) end(now time.Time, key string) {
	l.ended.add(now, key, l.bans.Version(key))
	l.bans.Drop(key)
}

// All returns the bans in force, sorted by prefix.
func (l *List) All(now time.Time) []Ban {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]Ban, 0, len(l.expiry))
	for key := range l.expiry {
		if b, ok := l.get(now, key); ok {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b Ban) int { return a.Prefix.Compare(b.Prefix) })
	return all
}

// Count returns the number of bans in force.
func (l *List) Count(now time.Time) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, end := range l.expiry {
		if end.After(now) {
			n++
		}
	}
	return n
}

// Set returns the bans in force, prepared for lookups.
func (l *List) Set(now time.Time) *Set {
	l.mu.Lock()
	defer l.mu.Unlock()
	networks := new(bart.Lite)
	for key, end := range l.expiry {
		if p, err := netip.ParsePrefix(key); err == nil && end.After(now) {
			networks.Insert(p)
		}
	}
	return &Set{networks: networks}
}

func (l *List) get(now time.Time, key string) (Ban, bool) {
	end, ok := l.expiry[key]
	value, alive := l.bans.Get(key)
	if !ok || !alive || !end.After(now) {
		return Ban{}, false
	}
	b, err := decode(key, value)
	b.Left = end.Sub(now)
	return b, err == nil
}
