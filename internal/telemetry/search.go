package telemetry

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// Summary has the fields of a stored record by which a search selects it. Its slices are valid only during the call
// that receives it.
type Summary struct {
	Status                                int
	Took                                  time.Duration
	Failed                                bool // see Record.Failed
	Forwarded                             bool // the request came from another gateway
	Client                                netip.Addr
	Route, Upstream, Tenant, Limit, Error []byte
}

// End returns when the request ended.
func (r *Record) End() time.Time { return r.Start.Add(r.Took) }

// Search returns the newest records that ended after since and that match, newest first, and no more than limit.
// match is called under a lock that requests need, so it must be quick.
func (g *Ring) Search(since time.Time, limit int, match func(*Summary) bool) []Record {
	var found []Record
	for i := range g.shards {
		found = append(found, g.shards[i].search(since.UnixNano(), limit, match)...)
		slices.SortStableFunc(found, func(a, b Record) int { return b.End().Compare(a.End()) })
		if limit > 0 && len(found) >= limit {
			found = found[:limit]
			since = found[limit-1].End()
		}
	}
	return found
}

func (s *shard) search(since int64, limit int, match func(*Summary) bool) (found []Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var summary Summary
	for _, j := range s.journals() {
		room := limit
		for data := range j.endedAfter(since) {
			summary.read(data)
			if !match(&summary) {
				continue
			}
			if r, err := decode(data); err == nil {
				found = append(found, r)
			}
			room--
			if room <= 0 {
				break
			}
		}
	}
	return found
}

// EachNotable calls visit for the rejected and slow requests that ended after since. It is called under a lock that
// requests need, so it must be quick.
func (g *Ring) EachNotable(since time.Time, visit func(*Summary)) {
	var summary Summary
	for i := range g.shards {
		s := &g.shards[i]
		s.mu.Lock()
		for data := range s.notable.endedAfter(since.UnixNano()) {
			summary.read(data)
			visit(&summary)
		}
		s.mu.Unlock()
	}
}

// Horizon has the times since which a Ring has all records of a kind. A time is zero if no such record was dropped.
type Horizon struct {
	All     time.Time
	Notable time.Time // rejected and slow requests
	Failed  time.Time
}

// Horizon returns how far back the records are complete.
func (g *Ring) Horizon() Horizon {
	var ordinary, notable, failed int64
	for i := range g.shards {
		s := &g.shards[i]
		s.mu.Lock()
		ordinary = max(ordinary, s.ordinary.droppedUntil)
		notable = max(notable, s.notable.droppedUntil)
		failed = max(failed, s.failed.droppedUntil)
		s.mu.Unlock()
	}
	return Horizon{All: timeOf(max(ordinary, notable, failed)), Notable: timeOf(notable), Failed: timeOf(failed)}
}

func timeOf(unixNano int64) time.Time {
	if unixNano == 0 {
		return time.Time{}
	}
	return time.Unix(0, unixNano).UTC()
}

// disorder is how much later than its end a record may be stored.
const disorder = int64(time.Second)

// endedAfter returns the encoded records that ended after a time, the last stored record first.
func (j *journal) endedAfter(since int64) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		for _, c := range slices.Backward(j.chunks) {
			for _, t := range slices.Backward(c.tags) {
				data := c.record(t)
				end := endOf(data)
				if end+disorder < since || (end > since && !yield(data)) {
					return
				}
			}
		}
	}
}

// record returns the encoded record of a tag.
func (c *chunk) record(t tag) []byte {
	rest := c.data[t.begin:]
	return rest[headSize : 4+binary.LittleEndian.Uint32(rest)]
}

// endOf returns the End of an encoded record without decoding the rest.
func endOf(b []byte) int64 {
	const tookAt = 5 * 8
	return startOf(b) + int64(binary.LittleEndian.Uint64(b[tookAt:]))
}

// read fills s from an encoded record. It does not allocate.
func (s *Summary) read(b []byte) {
	from := reader{rest: b}
	skip := func(texts int) {
		for range texts {
			from.part()
		}
	}
	*s = Summary{}
	from.take(8) // Start
	s.Failed = from.number()&hasFailed != 0
	s.Status = int(from.number())
	from.take(2 * 8) // In, Out
	s.Took = time.Duration(from.number())
	skip(5) // RequestID to Path
	s.Route = from.part()
	skip(3) // Protocol, Listener, Priority
	s.Upstream = from.part()
	if rare := from.take(1); rare != nil && rare[0] != 0 {
		s.Forwarded = len(from.part()) > 0
		skip(1) // FromRegion
		s.Tenant = from.part()
		s.Limit = from.part()
		s.Error = from.part()
		skip(4)      // Detail, Cache, GRPCStatus, KeyName
		from.take(8) // LimitWait
	}
	if address := from.take(16); address != nil {
		s.Client = netip.AddrFrom16([16]byte(address)).Unmap()
	}
}
