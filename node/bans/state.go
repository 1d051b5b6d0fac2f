package bans

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A message is a crdt message plus the remaining time of each ban, in milliseconds, in the
// order of the entries. The digest leaves the remaining time out, because it changes all
// the time. A snapshot also has the time at which it was saved.
const (
	fieldRemaining = 2 // packed varints
	fieldSaved     = 3 // ms since 1970
)

// Versions that jump too far ahead are rejected. Otherwise one faulty node could push the
// counter to its maximum, and no later change could win.
const (
	maxFirstVersion = 1 << 48
	maxVersionJump  = 1 << 32
)

// Digest implements gossip.State.
func (l *List) Digest() []byte { return l.bans.ShortDigest() }

// BaseDigest implements gossip.ExtendedState.
func (l *List) BaseDigest() []byte { return l.bans.UntrackedDigest() }

// Delta implements gossip.State with the current time as an argument.
func (l *List) Delta(now time.Time, digest []byte) ([]byte, error) {
	data, err := l.bans.Delta(digest)
	return l.withRemaining(now, data), err
}

// Changes implements gossip.State with the current time as an argument.
func (l *List) Changes(now time.Time, limit int) (data []byte, oversized bool) {
	// An entry takes at least 20 bytes, and its remaining time at most 5 more.
	data, oversized = l.bans.Changes(limit * 4 / 5)
	return l.withRemaining(now, data), oversized
}

// Entry returns the ban of a prefix or its tombstone, encoded for Merge. It is empty if the ban has ended.
func (l *List) Entry(now time.Time, p netip.Prefix) []byte {
	return l.withRemaining(now, l.bans.AppendEntry(nil, p.String()))
}

// withRemaining appends the remaining times of the bans in data.
func (l *List) withRemaining(now time.Time, data []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	var remaining []byte
	for e, err := range crdt.Entries(data) {
		if err == nil && !e.Gone { // data was encoded here, so it has no errors
			ms := max(0, l.expiry[e.Key].Sub(now).Milliseconds())
			remaining = protowire.AppendVarint(remaining, uint64(ms))
		}
	}
	return appendRemaining(data, remaining)
}

func appendRemaining(data, remaining []byte) []byte {
	if remaining == nil {
		return data
	}
	return protowire.AppendBytes(protowire.AppendTag(data, fieldRemaining, protowire.BytesType), remaining)
}

// Merge implements gossip.State with the current time as an argument. If several messages
// give different remaining times for the same ban, the shortest counts: a delayed message
// overstates the remaining time. Bans that have ended here are skipped.
func (l *List) Merge(now time.Time, data []byte) error {
	m, err := parse(data)
	if err != nil {
		return err
	}
	return l.merge(now, m, func(time.Duration) bool { return true })
}

// merge merges the deletions of m, and the bans for whose remaining time keep returns true.
func (l *List) merge(now time.Time, m message, keep func(remaining time.Duration) bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.newest > max(maxFirstVersion, l.newest+maxVersionJump) {
		return fmt.Errorf("version %d after %d: %w", m.newest, l.newest, crdt.ErrTooFarAhead)
	}
	live := 0
	changed, err := l.bans.MergeIf(m.data, func(e crdt.Entry) bool {
		if !e.Gone {
			live++
			if !keep(m.remaining[live-1]) {
				return false
			}
		}
		return !l.ended.has(e.Key, e.Version)
	})
	if _, rest := errors.AsType[*crdt.LeftOut](err); err != nil && !rest {
		return err
	}
	for _, key := range changed {
		l.newest = max(l.newest, l.bans.Version(key))
		delete(l.lifted, key)
		if _, ok := l.bans.Get(key); !ok {
			end, known := l.expiry[key]
			if !known {
				end = now.Add(keepEnded)
			}
			l.lifted[key] = end
		}
		delete(l.expiry, key) // the end of the replaced ban; the new end is set below
	}
	for i, e := range m.live {
		value, ok := l.bans.Get(e.Key)
		if !ok || l.bans.Version(e.Key) != e.Version || !bytes.Equal(value, e.Value) {
			continue // this entry was not applied: a newer one exists
		}
		b, err := decode(e.Key, value)
		if err != nil {
			continue // cannot happen: Merge has checked the value
		}
		end := now.Add(min(m.remaining[i], b.For))
		if old, ok := l.expiry[e.Key]; !ok || end.Before(old) {
			l.expiry[e.Key] = end
		}
	}
	l.forgetEnded(now)
	return err
}

// Snapshot encodes the List for Restore. now must have a wall clock reading.
func (l *List) Snapshot(now time.Time) []byte {
	data := l.withRemaining(now, l.bans.Snapshot())
	return protowire.AppendVarint(protowire.AppendTag(data, fieldSaved, protowire.VarintType), uint64(now.UnixMilli()))
}

// Restore loads a Snapshot and subtracts the time since it was saved, by this node's wall
// clock. A ban that has expired meanwhile is dropped here but not deleted on other nodes,
// because the clock may have been set forward.
func (l *List) Restore(now time.Time, data []byte) error {
	m, err := parse(data)
	if err != nil {
		return err
	}
	passed := max(0, now.Sub(time.UnixMilli(m.saved)))
	for i := range m.remaining {
		m.remaining[i] -= passed
	}
	return l.merge(now, m, func(remaining time.Duration) bool { return remaining > 0 })
}

// message is a decoded message or snapshot.
type message struct {
	data      []byte // the whole message
	live      []crdt.Entry
	remaining []time.Duration // remaining time of each live entry
	newest    uint64          // the highest version
	saved     int64
}

func parse(data []byte) (m message, err error) {
	m.data = data
	for e, err := range crdt.Entries(data) {
		m.newest = max(m.newest, e.Version)
		switch {
		case err != nil:
			return message{}, err
		case e.Gone:
		case len(m.live) > 2*MaxBans:
			return message{}, crdt.ErrTooMany
		default:
			m.live = append(m.live, e)
		}
	}
	for f, err := range protofields.All(data) {
		switch {
		case err != nil:
			return message{}, crdt.ErrMalformed
		case f.Num == fieldRemaining && f.Type == protowire.BytesType:
			if err := m.readRemaining(f.Bytes); err != nil {
				return message{}, err
			}
		case f.Num == fieldSaved && f.Type == protowire.VarintType:
			m.saved = int64(min(f.Number, 1<<43))
		}
	}
	if len(m.remaining) != len(m.live) {
		return message{}, crdt.ErrMalformed
	}
	return m, nil
}

func (m *message) readRemaining(packed []byte) error {
	for len(packed) > 0 {
		ms, n := protowire.ConsumeVarint(packed)
		if n < 0 || len(m.remaining) == len(m.live) {
			return crdt.ErrMalformed
		}
		packed = packed[n:]
		m.remaining = append(m.remaining, time.Duration(min(ms, uint64(MaxFor.Milliseconds())))*time.Millisecond)
	}
	return nil
}
