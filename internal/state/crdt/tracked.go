package crdt

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// NewTrackedMap returns a Map whose deletions outlast their tombstones. It is for keys that any node may write,
// and its replicas must be compared by ShortDigest.
//
// Each write and deletion has an ID, and each replica keeps the set of IDs that it has seen. If a replica has
// seen the ID of an entry and no longer has the entry, then the entry was deleted or replaced. So the replica
// rejects that entry, and a replica that was away removes the entry when it receives the set. An entry with an
// unseen ID is a write that has not arrived yet, however old it is, and is accepted. This is the causal context
// of an observed-remove set.
//
// Tombstones still spread a deletion quickly. An entry without an ID, as in a file that version 0.3.0 saved, gets
// an ID from the receiver.
//
// Drop and Each also remove a key from the other replicas of a tracked Map.
func NewTrackedMap(bounds Bounds, check func(key string, value []byte) error) *Map {
	m := NewMap(bounds, check)
	m.seen = seenWrites{}
	var writer [8]byte
	rand.Read(writer[:]) // it never fails, and simulations can seed it with testing/cryptotest
	m.lastID.writer = max(binary.BigEndian.Uint64(writer[:]), 1)
	return m
}

// PreparePut returns a message for Merge that writes value, and changes nothing itself. The caller can
// therefore save the change before any replica sees it. Its version is chosen as by Put.
func (m *Map) PreparePut(key string, floor uint64, value []byte) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return appendRecord(nil, record{key: key, version: m.nextVersion(key, floor), value: value, id: m.nextID()})
}

// PrepareDelete is like PreparePut, but deletes key. The deletion also removes values that were written
// elsewhere with a version up to floor.
func (m *Map) PrepareDelete(key string, floor uint64) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return appendRecord(nil, record{key: key, version: m.nextVersion(key, floor), deleted: true, id: m.nextID()})
}

// SeenWrites returns a message for Merge with the IDs that a tracked Map has seen, and without entries. It is for a Map
// that is saved in pieces. Only a replica that already has the entries of this Map may merge it, because each entry
// that it lacks would count as deleted.
func (m *Map) SeenWrites() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	data, _ := m.encodeSeen(nil)
	return appendGroups(data, []byte{0})
}

// nextVersion returns the version of a new write. In a tracked Map it is above the versions of all keys. A
// write then beats forgotten tombstones, and the newest tombstone is the last to be dropped.
func (m *Map) nextVersion(key string, floor uint64) uint64 {
	if m.seen != nil {
		return max(floor, m.newest) + 1
	}
	return max(floor, m.entries[key].version) + 1
}

// nextID returns the ID of a new write. It is zero unless the Map is tracked.
func (m *Map) nextID() writeID {
	if m.seen != nil {
		m.lastID.number++
	}
	return m.lastID
}

// markSeen adds the ID of a write to the set. The write must be in the Map already, or be replaced or deleted.
func (m *Map) markSeen(e entry, version uint64) {
	if id := e.id; m.seen != nil && id != (writeID{}) && !m.seen.has(id) {
		m.seen.add(id.writer, version, m.endOf(e), span{id.number, id.number})
		m.shortDigest = nil
	}
}

// Fields that a tracked Map adds to its messages. Package bans uses the numbers 2 and 3.
const (
	fieldSeenHashes = 4 // in a digest, and in the answer to a digest
	fieldSeen       = 5
	fieldGroups     = 6
	fieldPartial    = 7 // the message ends before the last group that differs
	fieldHorizon    = 8 // see NewExpiringMap
)

// appendSeenHashes appends the hashes of the seen writes to a digest, so that peers notice when their sets differ.
func (m *Map) appendSeenHashes(digest []byte) []byte {
	if m.seen == nil {
		return digest
	}
	m.seen.trim()
	digest = protowire.AppendTag(digest, fieldSeenHashes, protowire.BytesType)
	return protowire.AppendBytes(digest, m.seen.hashes(m.seen.writerGroups()))
}

// seenHashesIn returns the hashes in a message. It returns nil if the sender does not track writes.
func seenHashesIn(data []byte) seenHashes {
	for f, err := range protofields.All(data) {
		hasHashes := err == nil && f.Num == fieldSeenHashes && f.Type == protowire.BytesType
		if hasHashes && seenHashes(f.Bytes).isValid() {
			return f.Bytes
		}
	}
	return nil
}

// encodeSeen returns the seen writes as fields of a message. It leaves out the groups of writers that the peer
// has according to its hashes, which may be nil. same reports whether the peer has all groups.
//
// The entries of the message have to be read afterwards. Otherwise a new write could be in the set but not among
// the entries, and would look deleted.
func (m *Map) encodeSeen(theirs seenHashes) (data []byte, same bool) {
	m.seen.trim()
	var own seenHashes
	if theirs != nil {
		own = m.seen.hashes(len(theirs) / 8)
		data = protowire.AppendBytes(protowire.AppendTag(nil, fieldSeenHashes, protowire.BytesType), own)
	}
	if m.horizon != 0 {
		data = protowire.AppendVarint(protowire.AppendTag(data, fieldHorizon, protowire.VarintType), m.horizon)
	}
	return m.seen.append(data, func(writer uint64) bool { return !own.agree(theirs, writer) }), bytes.Equal(own, theirs)
}

// appendGroups appends which groups of keys a message has in full: one byte for each group, 1 or 0.
func appendGroups(data, groups []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(data, fieldGroups, protowire.BytesType), groups)
}

// peerKnowledge is what a message says about the sender's replica, besides its entries.
type peerKnowledge struct {
	seen seenWrites // without the groups of writers that were equal in the receiver's digest
	// hashes has the hashes of all groups. It is nil if no group is left out.
	hashes seenHashes
	groups []byte // see appendGroups; nil if the message has only some changes

	horizon uint64 // see NewExpiringMap

	// complete means that the receiver has all the sender's entries after the merge, and can therefore count the
	// sender's seen writes as its own.
	complete bool
}

func readPeerKnowledge(data []byte) (p peerKnowledge, err error) {
	p.seen = seenWrites{}
	p.hashes = seenHashesIn(data)
	partial := false
	for f, err := range protofields.All(data) {
		switch {
		case err != nil:
			return p, ErrMalformed
		case f.Num == fieldSeen && f.Type == protowire.BytesType:
			if err := p.seen.read(f.Bytes); err != nil {
				return p, err
			}
		case f.Num == fieldGroups && f.Type == protowire.BytesType:
			p.groups = f.Bytes
			if len(p.groups) == 0 || len(p.groups)&(len(p.groups)-1) != 0 {
				return p, ErrMalformed
			}
		case f.Num == fieldPartial && f.Type == protowire.VarintType:
			partial = f.Number != 0
		case f.Num == fieldHorizon && f.Type == protowire.VarintType:
			p.horizon = f.Number
		}
	}
	p.complete = p.groups != nil && !partial
	return p, nil
}

// obsolete returns the keys whose entries the sender of in has seen and no longer has.
func (m *Map) obsolete(in *incoming) (keys []string) {
	if in.peer.groups == nil {
		return nil
	}
	var own seenHashes
	if in.peer.hashes != nil {
		own = m.seen.hashes(len(in.peer.hashes) / 8)
	}
	peerHasSeen := func(id writeID) bool {
		return in.peer.seen.has(id) || (own.agree(in.peer.hashes, id.writer) && m.seen.has(id))
	}
	for key, e := range m.entries {
		if in.peer.groups[groupOf(key, len(in.peer.groups))] == 0 || !peerHasSeen(e.id) {
			continue
		}
		theirs, has := in.entries[key]
		if _, skipped := in.skipped[key]; !skipped && (!has || !theirs.sameWrite(e)) {
			keys = append(keys, key)
		}
	}
	return keys
}

// learn adds the writes of a message to the seen writes, after its entries are merged.
func (m *Map) learn(in *incoming, versionLimit uint64) {
	if m.seen == nil {
		return
	}
	if in.peer.complete {
		for _, id := range in.skipped { // this replica lacks them, which must not look like a deletion
			in.peer.seen.remove(id)
		}
		for _, log := range in.peer.seen {
			m.newest = max(m.newest, min(log.newest, versionLimit))
		}
		m.seen.addAll(in.peer.seen)
		m.shortDigest = nil
	}
	writes := make([]entry, 0, len(in.entries))
	for key, e := range in.entries {
		writes = append(writes, e)
		if own := m.entries[key]; own.id != e.id {
			writes = append(writes, own)
		}
	}
	// In random order, each of many scattered writes would move half of the spans.
	slices.SortFunc(writes, func(a, b entry) int { return cmp.Compare(a.id.number, b.id.number) })
	for _, e := range writes {
		m.markSeen(e, e.version)
	}
	m.horizon = max(m.horizon, min(in.peer.horizon, m.newest)) // new writes have to stay ahead of it
}
