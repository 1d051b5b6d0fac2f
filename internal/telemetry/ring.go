package telemetry

import (
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Default bounds of a Ring.
const (
	DefaultRecords = 100_000
	DefaultBytes   = 64 << 20
)

// Ring keeps the records of the last requests. Rejected and slow requests are stored
// separately, so that ordinary requests cannot displace them. So are failed requests, which
// no flood of rejections can displace. Shards by request id avoid contention for locks.
// Memory is allocated as needed. Ring is safe for concurrent use.
type Ring struct {
	seed    maphash.Seed
	shards  [shards]shard
	dropped atomic.Uint64
}

const shards = 16

type shard struct {
	mu                        sync.Mutex // guards the rest
	ordinary, notable, failed journal
	_                         [64]byte // keeps the locks of two shards on different cache lines
}

func (s *shard) journals() [3]*journal { return [...]*journal{&s.ordinary, &s.notable, &s.failed} }

// NewRing returns a Ring with bounds for records and bytes; 0 means the default. Rejected and
// slow requests get a quarter as many records again and an eighth of the bytes, and so do failed requests.
func NewRing(records, bytes int) *Ring {
	if records == 0 {
		records = DefaultRecords
	}
	if bytes == 0 {
		bytes = DefaultBytes
	}
	r := &Ring{seed: maphash.MakeSeed()}
	for i := range r.shards {
		r.shards[i].ordinary = newJournal(records/shards, bytes/shards*3/4)
		r.shards[i].notable = newJournal(records/shards/4, bytes/shards/8)
		r.shards[i].failed = newJournal(records/shards/4, bytes/shards/8)
	}
	return r
}

// shedError is the error of the requests that an overloaded node rejects. They come in floods.
const shedError = "overloaded"

// Put stores a copy of r. Set keep for errors and slow requests, which are kept longer.
func (g *Ring) Put(r *Record, keep bool) {
	sum := maphash.Bytes(g.seed, r.RequestID)
	s := &g.shards[sum%shards]
	s.mu.Lock()
	j := &s.ordinary
	if keep {
		j = &s.notable
		if r.Failed && r.Error != shedError {
			j = &s.failed
		}
	}
	fits := j.add(sum, r)
	s.mu.Unlock()
	if !fits {
		g.dropped.Add(1)
	}
}

// Find returns the records of a request, oldest first. There may be several: a node can
// forward a request to itself, and clients can reuse an id.
func (g *Ring) Find(requestID string) []Record {
	sum := maphash.String(g.seed, requestID)
	s := &g.shards[sum%shards]
	var found []Record
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range s.journals() {
		for data := range j.all(sum) {
			if r, err := decode(data); err == nil && string(r.RequestID) == requestID {
				found = append(found, r)
			}
		}
	}
	return found
}

// Notable returns the errors and slow requests that began after since, in no particular
// order.
func (g *Ring) Notable(since time.Time) func(yield func(Record) bool) {
	return func(yield func(Record) bool) {
		for i := range g.shards {
			for _, r := range g.shards[i].notableSince(since) {
				if !yield(r) {
					return
				}
			}
		}
	}
}

func (s *shard) notableSince(since time.Time) (some []Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range [...]*journal{&s.notable, &s.failed} {
		for data := range j.all(0) {
			if startOf(data) < since.UnixNano() {
				continue
			}
			if r, err := decode(data); err == nil {
				some = append(some, r)
			}
		}
	}
	return some
}

// Clients returns how many clients have sent the last requests. It looks at a few thousand of them.
func (g *Ring) Clients() int {
	seen := map[netip.Addr]bool{}
	for i := range g.shards {
		g.shards[i].addClients(seen)
	}
	return len(seen)
}

// addClients adds the clients of the newest chunks.
func (s *shard) addClients(seen map[netip.Addr]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range s.journals() {
		newest := journal{chunks: j.chunks[max(0, len(j.chunks)-1):]}
		for data := range newest.all(0) {
			if r, err := decode(data); err == nil {
				seen[r.Client] = true
			}
		}
	}
}

// Dropped returns the number of records that were too large to store.
func (g *Ring) Dropped() uint64 { return g.dropped.Load() }

// Len returns the number of records.
func (g *Ring) Len() (n int) {
	for i := range g.shards {
		s := &g.shards[i]
		s.mu.Lock()
		n += s.ordinary.records + s.notable.records + s.failed.records
		s.mu.Unlock()
	}
	return n
}

// journal is a queue of encoded records in chunks of memory. The oldest chunk is reused
// for the newest.
type journal struct {
	chunks []chunk // oldest first
	// size is the size of a chunk in bytes.
	size       int
	maxChunks  int
	maxRecords int
	records    int

	droppedUntil int64 // when the newest dropped record ended, in Unix nanoseconds
}

type chunk struct {
	data []byte // for each record: length, hash of the request id, encoded record
	// tags has a tag for each record, so that a search reads only the records that may match.
	tags []tag
}

type tag struct {
	hash uint16 // see tagOf
	// begin is the offset in the chunk's data, which has at most largeChunk bytes.
	begin uint16
}

// tagOf returns bits of a hash that the shard does not depend on.
func tagOf(sum uint64) uint16 { return uint16(sum >> 48) }

const (
	headSize    = 4 + 8
	largeChunk  = 64 << 10
	leastChunks = 8
)

func newJournal(records, bytes int) journal {
	size := max(4<<10, min(largeChunk, bytes/leastChunks))
	return journal{size: size, maxChunks: max(2, bytes/size), maxRecords: max(1, records)}
}

// add appends a record. It returns false if the record is larger than a chunk.
func (j *journal) add(sum uint64, r *Record) bool {
	last := len(j.chunks) - 1
	if last < 0 || len(j.chunks[last].data) > j.size-spare {
		return j.addToNext(sum, r)
	}
	size, fits := j.chunks[last].add(sum, r, j.size)
	if fits {
		j.records++
		return true
	}
	return size <= j.size && j.addToNext(sum, r)
}

// spare is how many bytes of a chunk remain free. Nearly all records are smaller, so that few have to be
// encoded twice.
const spare = 1 << 10

func (j *journal) addToNext(sum uint64, r *Record) bool {
	next := j.nextChunk()
	_, fits := next.add(sum, r, j.size)
	j.chunks = append(j.chunks, next)
	j.records += len(next.tags)
	return fits
}

// add appends a record unless the chunk would have more than limit bytes. It returns the size of the
// record, and whether it has appended it.
func (c *chunk) add(sum uint64, r *Record, limit int) (size int, fits bool) {
	begin := len(c.data)
	data := binary.LittleEndian.AppendUint32(c.data, 0) // the length, see below
	data = r.append(binary.LittleEndian.AppendUint64(data, sum))
	size = len(data) - begin
	if len(data) > limit {
		return size, false
	}
	binary.LittleEndian.PutUint32(data[begin:], uint32(size-4))
	c.data = data
	c.tags = append(c.tags, tag{tagOf(sum), uint16(begin)})
	return size, true
}

// nextChunk returns an empty chunk. It reuses the oldest one if the journal is full.
func (j *journal) nextChunk() chunk {
	if (len(j.chunks) < j.maxChunks && j.records < j.maxRecords) || len(j.chunks) < 2 {
		return chunk{data: make([]byte, 0, j.size)}
	}
	oldest := j.chunks[0]
	j.records -= len(oldest.tags)
	if n := len(oldest.tags); n > 0 {
		j.droppedUntil = endOf(oldest.record(oldest.tags[n-1]))
	}
	j.chunks = append(j.chunks[:0], j.chunks[1:]...)
	return chunk{data: oldest.data[:0], tags: oldest.tags[:0]}
}

// all returns the encoded records with this hash, oldest first; 0 selects all.
func (j *journal) all(sum uint64) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		for _, c := range j.chunks {
			for _, t := range c.tags {
				if t.hash != tagOf(sum) && sum != 0 {
					continue
				}
				rest := c.data[t.begin:]
				size := 4 + int(binary.LittleEndian.Uint32(rest))
				if s := binary.LittleEndian.Uint64(rest[4:]); (s == sum || sum == 0) && !yield(rest[headSize:size]) {
					return
				}
			}
		}
	}
}
