package crdt

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Merge merges data, which Delta or Changes of another replica returned, and returns the
// keys whose entry changed. If only some entries are rejected, the error is a *LeftOut;
// after any other error nothing was merged.
func (m *Map) Merge(data []byte) (changed []string, err error) { return m.MergeIf(data, nil) }

// MergeIf is like Merge, but skips the entries for which keep returns false. keep is called once for each entry,
// in the order of the message. It may be nil.
func (m *Map) MergeIf(data []byte, keep func(Entry) bool) (changed []string, err error) {
	in, err := m.decode(data, keep)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	limit := m.versionLimit()
	in.skipAbove(limit)
	m.skipEnded(in)
	obsolete := m.obsolete(in)
	maps.DeleteFunc(in.entries, func(_ string, e entry) bool { return m.seen.has(e.id) })
	if err := m.checkBounds(in.entries); err != nil {
		return nil, err
	}
	for _, key := range obsolete {
		m.remove(key, m.entries[key])
	}
	changed = obsolete
	steps := 0
	for _, key := range slices.Sorted(maps.Keys(in.entries)) {
		e := in.entries[key]
		// Another merge may have run meanwhile.
		if old, ok := m.entries[key]; (!ok || e.supersedes(old)) && !m.seen.has(e.id) {
			if e.id == (writeID{}) {
				e.id = m.nextID()
			}
			m.set(key, e)
			changed = append(changed, key)
		}
		m.letOthersIn(&steps)
	}
	if len(obsolete) > 0 {
		slices.Sort(changed)
		changed = slices.Compact(changed)
	}
	m.learn(in, limit)
	m.dropTombstones()
	m.merged = m.merged || in.left.Entries == 0
	if in.left.Entries > 0 {
		return changed, &in.left
	}
	return changed, nil
}

// incoming is the decoded input of Merge.
type incoming struct {
	entries map[string]entry
	left    LeftOut

	// These fields are set only for a tracked Map.
	peer    peerKnowledge
	skipped map[string]writeID // entries that the sender has and this replica does not take
}

// skip leaves an entry out. If why is not nil, Merge reports it.
func (in *incoming) skip(key string, id writeID, why error) {
	if why != nil {
		in.left.add(why)
	}
	if in.skipped != nil {
		in.skipped[key] = id
	}
}

// versionLimit returns the highest version that Merge accepts.
func (m *Map) versionLimit() uint64 {
	if !m.merged {
		return 4 * maxFirstVersion
	}
	return max(uint64(maxFirstVersion), m.newest+versionJump)
}

// skipAbove leaves out the entries whose version is too far ahead of the versions known here.
func (in *incoming) skipAbove(limit uint64) {
	for key, e := range in.entries {
		if e.version > limit {
			err := fmt.Errorf("version %d of %q, at most %d is accepted: %w", e.version, key, limit, ErrTooFarAhead)
			in.skip(key, e.id, err)
			delete(in.entries, key)
		}
	}
}

// checkBounds returns an error if the map would be too large with incoming merged.
func (m *Map) checkBounds(incoming map[string]entry) error {
	grown := 0
	bytes := 0
	for key, e := range incoming {
		old, ok := m.entries[key]
		if !ok && !e.deleted {
			grown++
		}
		if !ok || e.supersedes(old) {
			bytes += len(e.value) - len(old.value)
		}
	}
	switch {
	case grown > 0 && m.live+grown > m.bounds.Entries:
		return fmt.Errorf("%d keys: %w", m.live+grown, ErrTooMany)
	case bytes > 0 && m.bounds.Bytes > 0 && m.bytes+bytes > m.bounds.Bytes:
		return fmt.Errorf("%d bytes: %w", m.bytes+bytes, ErrTooLarge)
	}
	return nil
}

// decode decodes the input of Merge, and leaves out invalid and oversized entries.
func (m *Map) decode(data []byte, keep func(Entry) bool) (in *incoming, err error) {
	in = &incoming{entries: map[string]entry{}}
	tracked := m.seen != nil // the field is never assigned again
	if tracked {
		in.skipped = map[string]writeID{}
		if in.peer, err = readPeerKnowledge(data); err != nil {
			return nil, err
		}
	}
	for r, err := range records(data) {
		switch {
		case err != nil:
			return nil, err
		case keep != nil && !keep(Entry{Key: r.key, Version: r.version, Gone: r.deleted, Value: r.value}):
			in.skip(r.key, r.id, nil)
			continue
		case len(r.key) > m.bounds.Key:
			in.skip(r.key, r.id, fmt.Errorf("key of %d bytes: %w", len(r.key), ErrTooLarge))
			continue
		case len(r.value) > m.bounds.Value:
			in.skip(r.key, r.id, fmt.Errorf("value of %d bytes: %w", len(r.value), ErrTooLarge))
			continue
		case r.deleted && m.bounds.Graves == 0:
			continue
		case len(in.entries) >= m.bounds.Entries+m.bounds.Graves:
			return nil, ErrTooMany
		}
		e := entry{version: r.version, deleted: true}
		if !r.deleted {
			e = newEntry(r.version, bytes.Clone(r.value))
			switch err := m.check(r.key, e.value); {
			case errors.Is(err, ErrEnded):
				in.skip(r.key, r.id, nil)
				continue
			case err != nil:
				if in.left.Entries == 0 { // only the first error is reported, and there may be a million
					err = fmt.Errorf("value of %q: %w", r.key, err)
				}
				in.skip(r.key, r.id, err)
				continue
			}
		}
		if tracked {
			e.id = r.id
		}
		if old, ok := in.entries[r.key]; !ok || e.supersedes(old) {
			in.entries[r.key] = e
		}
	}
	return in, nil
}
