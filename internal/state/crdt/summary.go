package crdt

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"
)

// A summary stands for the entries of a map with many or large values, where a Digest with all
// keys would cost more than a change itself. It has a hash for each group of entries. Groups are
// made by the hash of the key, and there are more of them the more entries there are.

const (
	maxGroups     = 1 << 16
	maxRecordHead = 56 // bytes of a record besides key and value
)

// Summary returns hashes of the entries, for Missing. Equal replicas have equal summaries.
func (m *Map) Summary() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.encodeGroups()
}

func (m *Map) encodeGroups() []byte {
	m.updateGroups()
	summary := make([]byte, 0, 8*len(m.groups))
	for _, sum := range m.groups {
		summary = binary.BigEndian.AppendUint64(summary, sum)
	}
	return summary
}

// PartSize is after how many bytes Delta ends for a ShortDigest. It is that of package gossip.
const PartSize = 8 << 20

// fieldSummary is in a digest. A release that does not know it reads an empty digest, and so
// sends all of its entries.
const fieldSummary = 2

// ShortDigest returns a Summary for Delta. It takes some KB where a Digest would take MB.
func (m *Map) ShortDigest() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.shortDigest == nil { // peers compare it all the time, also when nothing changes
		tag := protowire.AppendTag(nil, fieldSummary, protowire.BytesType)
		m.shortDigest = protowire.AppendBytes(tag, m.encodeGroups())
		m.shortDigest = m.appendSeenHashes(m.shortDigest)
	}
	return m.shortDigest
}

// UntrackedDigest returns the ShortDigest without the part that a tracked Map adds. It equals the ShortDigest of an
// untracked Map with the same entries.
func (m *Map) UntrackedDigest() []byte {
	digest := m.ShortDigest()
	_, _, n := protowire.ConsumeField(digest) // the summary comes first
	return digest[:n:n]
}

// summaryIn returns the summary of a ShortDigest; false if digest is none.
func summaryIn(digest []byte) (summary []byte, ok bool) {
	num, kind, n := protowire.ConsumeTag(digest)
	if n < 0 || num != fieldSummary || kind != protowire.BytesType {
		return nil, false
	}
	summary, n = protowire.ConsumeBytes(digest[n:])
	return summary, n >= 0
}

func (m *Map) updateGroups() {
	if count := max(groupsFor(len(m.entries)), m.bounds.MinGroups); len(m.groups) != count {
		m.groups = m.groupHashes(count)
	}
}

// groupsFor returns how many groups count entries have, a power of two. An exchange carries all
// hashes, and the entries of the groups that differ: about as many bytes of each kind.
func groupsFor(count int) int {
	groups := 1
	for groups < maxGroups && groups*groups < 100*count {
		groups *= 2
	}
	return groups
}

// groupOf returns the group of a key. groups is a power of two.
func groupOf(key string, groups int) int {
	return int(xxhash.Sum64String(key) & uint64(groups-1))
}

// groupHashes returns the hash of each group. It does not depend on the order of entries. The
// caller holds m.mu.
func (m *Map) groupHashes(groups int) []uint64 {
	sums := make([]uint64, groups)
	for key, e := range m.entries {
		sums[groupOf(key, groups)] ^= e.hash(key)
	}
	return sums
}

// flip adds e to the hash of its group, or removes it from there. The caller holds m.mu.
func (m *Map) flip(key string, e entry) {
	if m.groups != nil {
		m.groups[groupOf(key, len(m.groups))] ^= e.hash(key)
	}
}

func (e entry) hash(key string) uint64 {
	var buf [400]byte
	state := binary.BigEndian.AppendUint64(append(buf[:0], key...), e.version)
	state = binary.BigEndian.AppendUint32(state, e.sum)
	if e.deleted {
		state = append(state, 1)
	}
	return xxhash.Sum64(state)
}

// Missing returns the entries that the replica with this summary may lack, those of the groups that
// differ; nil if there are none. After limit bytes it ends with the group; 0 = no limit. A nil
// summary lacks all.
func (m *Map) Missing(summary []byte, limit int) ([]byte, error) {
	m.mu.Lock()
	differing, err := m.compare(summary)
	m.mu.Unlock()
	if err != nil {
		return nil, err
	}
	data, _ := m.entriesOf(differing, limit)
	return data, nil
}

// deltaFor is Delta for a ShortDigest with its summary.
func (m *Map) deltaFor(digest, summary []byte) ([]byte, error) {
	var seen []byte
	var sameSeen bool
	m.mu.Lock()
	differing, err := m.compare(summary)
	if theirs := seenHashesIn(digest); m.seen != nil && theirs != nil {
		seen, sameSeen = m.encodeSeen(theirs)
	}
	m.mu.Unlock()
	if err != nil {
		return nil, err
	}
	data, partial := m.entriesOf(differing, PartSize)
	if seen == nil || (sameSeen && !slices.Contains(differing, 1)) {
		return data, nil
	}
	data = appendGroups(append(data, seen...), differing)
	if partial {
		data = protowire.AppendVarint(protowire.AppendTag(data, fieldPartial, protowire.VarintType), 1)
	}
	return data, nil
}

// compare returns a byte for each group of summary, which is 1 if the group differs here. The caller holds m.mu.
func (m *Map) compare(summary []byte) (differing []byte, err error) {
	groups := len(summary) / 8
	if len(summary)%8 != 0 || groups > maxGroups || groups&(groups-1) != 0 {
		return nil, ErrMalformed
	}
	m.updateGroups()
	own := m.groups
	if groups == 0 {
		summary = make([]byte, 8*len(own))
	} else if groups != len(own) {
		own = m.groupHashes(groups)
	}
	differing = make([]byte, len(own))
	for g, hash := range own {
		if hash != binary.BigEndian.Uint64(summary[8*g:]) {
			differing[g] = 1
		}
	}
	return differing, nil
}

// entriesOf encodes the entries of the groups that are marked with 1. After limit bytes it ends with the current
// group, unmarks the remaining groups, and reports that the result is partial.
func (m *Map) entriesOf(groups []byte, limit int) (data []byte, partial bool) {
	if !slices.Contains(groups, 1) {
		return nil, false
	}
	first := 0
	if limit > 0 {
		first, partial = m.unmarkBeyond(groups, limit)
	}
	type member struct {
		group int // counted from first
		key   string
		entry
	}
	var missing []member
	size := 0
	m.each(func(key string, e entry) {
		if g := groupOf(key, len(groups)); groups[g] == 1 {
			missing = append(missing, member{(g - first + len(groups)) % len(groups), key, e})
			size += len(key) + len(e.value) + maxRecordHead
		}
	})
	if missing == nil {
		return nil, partial
	}
	slices.SortFunc(missing, func(a, b member) int {
		return cmp.Or(a.group-b.group, cmp.Compare(a.key, b.key))
	})
	if limit > 0 {
		size = min(size, limit+limit/8)
	}
	data = make([]byte, 0, size)
	for i, e := range missing {
		if limit > 0 && len(data) >= limit && e.group != missing[i-1].group {
			m.cutPart(groups, first, e.group)
			return data, true
		}
		data = appendRecord(data, e.record(e.key))
	}
	return data, partial
}

// unmarkBeyond unmarks the groups that come after limit bytes of keys and values, counted from the group first, and
// reports whether there are any. It spares entriesOf from collecting and sorting the whole Map for each part of a large
// exchange.
func (m *Map) unmarkBeyond(groups []byte, limit int) (first int, isCut bool) {
	// A part begins where the last part was cut. A peer that rejects some entries differs in their groups for ever, and
	// would otherwise never get the later groups.
	m.mu.Lock()
	first = m.nextPart % len(groups)
	m.mu.Unlock()
	if entries, size := m.Size(); size+entries*m.bounds.Key <= limit {
		return first, false
	}
	sizes := make([]int, len(groups))
	m.each(func(key string, e entry) { sizes[groupOf(key, len(groups))] += len(key) + len(e.value) })
	sum := 0
	for i := range groups {
		g := (first + i) % len(groups)
		if groups[g] == 0 || sizes[g] == 0 {
			continue
		}
		if sum >= limit {
			m.cutPart(groups, first, i)
			return first, true
		}
		sum += sizes[g]
	}
	return first, false
}

// cutPart ends the part that begins with the group first after count groups, and unmarks the other groups.
func (m *Map) cutPart(groups []byte, first, count int) {
	for i := count; i < len(groups); i++ {
		groups[(first+i)%len(groups)] = 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nextPart = (first + count) % len(groups)
}

// SkipChanges drops what Changes would return if that is more than most entries, and reports
// whether it did. Peers then have to find out by the summary.
func (m *Map) SkipChanges(most int) (skipped bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.unsent) <= most {
		return false
	}
	m.unsent = nil
	m.isUnsent = map[string]struct{}{}
	return true
}

// Size returns the number of keys with a value and the bytes of their values.
func (m *Map) Size() (entries, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.live, m.bytes
}
