package crdt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A writeID identifies one write or deletion in a tracked Map. The zero writeID means that it is unknown.
type writeID struct {
	writer uint64 // chosen at random by each replica, so that a restarted node never repeats a number
	number uint64 // counts the writes of the writer, from 1
}

// seenWrites is a set of writeIDs, by writer. A writer's numbers have no gaps once they have all arrived, so
// the set takes a few bytes for each writer, however many writes there were.
type seenWrites map[uint64]writerLog

type writerLog struct {
	newest uint64 // the version of the writer's newest write
	until  uint64 // when the writer's last value ends; zero unless the Map is expiring
	spans  []span // sorted; they neither overlap nor touch
}

// end returns the time after which the writes of an expiring Map no longer matter.
func (l writerLog) end() uint64 { return max(l.newest, l.until) }

// A span is the numbers from first to last, inclusive.
type span struct{ first, last uint64 }

// Forgetting a writeID never loses a write. It only allows a replica that still has the write to bring it back.
const (
	maxWriters = 4096 // the writers with the oldest writes are forgotten first
	// maxSpans bounds the spans of each writer. The shortest spans are forgotten first.
	maxSpans  = 256
	maxNumber = 1 << 62
)

// find returns the index of the first span that ends at number or later.
func (l writerLog) find(number uint64) int {
	return sort.Search(len(l.spans), func(i int) bool { return l.spans[i].last >= number })
}

func (s seenWrites) has(id writeID) bool {
	log := s[id.writer]
	i := log.find(id.number)
	return i < len(log.spans) && log.spans[i].first <= id.number
}

// add adds the numbers of a writer whose newest write has at least the given version, and whose last value ends
// no earlier than until.
func (s seenWrites) add(writer, version, until uint64, add span) {
	log := s[writer]
	from := log.find(add.first - 1)
	to := from
	for ; to < len(log.spans) && log.spans[to].first <= add.last+1; to++ {
		add = span{min(add.first, log.spans[to].first), max(add.last, log.spans[to].last)}
	}
	s[writer] = writerLog{
		newest: max(log.newest, version),
		until:  max(log.until, until),
		spans:  slices.Replace(log.spans, from, to, add),
	}
}

// addAll adds the writes of other.
func (s seenWrites) addAll(other seenWrites) {
	for writer, log := range other {
		for _, numbers := range log.spans {
			s.add(writer, log.newest, log.until, numbers)
		}
	}
}

func (s seenWrites) remove(id writeID) {
	if !s.has(id) {
		return
	}
	log := s[id.writer]
	i := log.find(id.number)
	rest := []span{{log.spans[i].first, id.number - 1}, {id.number + 1, log.spans[i].last}}
	rest = slices.DeleteFunc(rest, func(r span) bool { return r.first > r.last })
	log.spans = slices.Replace(log.spans, i, i+1, rest...)
	s[id.writer] = log
	if len(log.spans) == 0 {
		delete(s, id.writer)
	}
}

// latestEnd returns the latest end of a writer that is not after limit, or zero if there is no such writer.
func (s seenWrites) latestEnd(limit uint64) (latest uint64) {
	for _, log := range s {
		if log.end() <= limit {
			latest = max(latest, log.end())
		}
	}
	return latest
}

// trim enforces the bounds. The result depends only on the content, so that replicas forget the same writes.
func (s seenWrites) trim() {
	if len(s) > maxWriters {
		writers := slices.SortedFunc(maps.Keys(s), func(a, b uint64) int {
			return cmp.Or(cmp.Compare(s[b].newest, s[a].newest), cmp.Compare(a, b))
		})
		for _, writer := range writers[maxWriters:] {
			delete(s, writer)
		}
	}
	for writer, log := range s {
		if len(log.spans) > maxSpans {
			slices.SortStableFunc(
				log.spans,
				func(a, b span) int { return cmp.Compare(b.last-b.first, a.last-a.first) },
			)
			log.spans = slices.Clone(log.spans[:maxSpans])
			slices.SortFunc(log.spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
			s[writer] = log
		}
	}
}

// Fields of the message for one writer.
const (
	fieldLogWriter = 1
	fieldLogNewest = 2
	fieldLogSpans  = 3 // packed varints: the first and last number of each span
	fieldLogLasts  = 4 // how long after the newest write the last value ends
)

// append appends a message for each writer for which include returns true.
func (s seenWrites) append(b []byte, include func(writer uint64) bool) []byte {
	var message []byte
	for _, writer := range slices.Sorted(maps.Keys(s)) {
		if include(writer) {
			message = s.appendWriter(message[:0], writer)
			b = protowire.AppendBytes(protowire.AppendTag(b, fieldSeen, protowire.BytesType), message)
		}
	}
	return b
}

func (s seenWrites) appendWriter(b []byte, writer uint64) []byte {
	var spans []byte
	for _, numbers := range s[writer].spans {
		spans = protowire.AppendVarint(protowire.AppendVarint(spans, numbers.first), numbers.last)
	}
	b = protowire.AppendVarint(protowire.AppendTag(b, fieldLogWriter, protowire.VarintType), writer)
	b = protowire.AppendVarint(protowire.AppendTag(b, fieldLogNewest, protowire.VarintType), s[writer].newest)
	if lasts := s[writer].end() - s[writer].newest; lasts > 0 {
		b = protowire.AppendVarint(protowire.AppendTag(b, fieldLogLasts, protowire.VarintType), lasts)
	}
	return protowire.AppendBytes(protowire.AppendTag(b, fieldLogSpans, protowire.BytesType), spans)
}

// seenHashes has an 8-byte hash for each group of writers. Most writers have ended long ago, so replicas
// exchange only the groups whose hashes differ.
type seenHashes []byte

// writerGroups returns into how many groups a digest divides the writers.
func (s seenWrites) writerGroups() int {
	groups := 1
	for groups*groups < len(s) {
		groups *= 2
	}
	return groups
}

func (s seenWrites) hashes(groups int) seenHashes {
	hashes := make(seenHashes, 8*groups)
	var message []byte
	for writer := range s {
		message = s.appendWriter(message[:0], writer)
		hash := hashes.of(writer)
		binary.BigEndian.PutUint64(hash, binary.BigEndian.Uint64(hash)^xxhash.Sum64(message))
	}
	return hashes
}

func (h seenHashes) isValid() bool { return len(h) > 0 && len(h)%8 == 0 && len(h) <= 8*maxWriters }

// of returns the hash of a writer's group.
func (h seenHashes) of(writer uint64) []byte { return h[writer%uint64(len(h)/8)*8:][:8] }

// agree reports whether a writer's group is equal in two lists of the same length.
func (h seenHashes) agree(other seenHashes, writer uint64) bool {
	return len(h) > 0 && bytes.Equal(h.of(writer), other.of(writer))
}

// read adds the message for one writer.
func (s seenWrites) read(message []byte) error {
	var writer, newest, lasts uint64
	var spans []byte
	for f, err := range protofields.All(message) {
		switch {
		case err != nil:
			return ErrMalformed
		case f.Num == fieldLogWriter && f.Type == protowire.VarintType:
			writer = f.Number
		case f.Num == fieldLogNewest && f.Type == protowire.VarintType:
			newest = f.Number
		case f.Num == fieldLogLasts && f.Type == protowire.VarintType:
			lasts = f.Number
		case f.Num == fieldLogSpans && f.Type == protowire.BytesType:
			spans = f.Bytes
		}
	}
	for len(spans) > 0 {
		first, n := protowire.ConsumeVarint(spans)
		last, m := protowire.ConsumeVarint(spans[max(n, 0):])
		isTruncated := n < 0 || m < 0
		isValidSpan := first != 0 && first <= last && last <= maxNumber
		if isTruncated || writer == 0 || !isValidSpan {
			return ErrMalformed
		}
		s.add(writer, newest, newest+lasts, span{first, last})
		if len(s) > 4*maxWriters || len(s[writer].spans) > 4*maxSpans { // a newer release may have higher bounds
			return ErrTooMany
		}
		spans = spans[n+m:]
	}
	return nil
}
