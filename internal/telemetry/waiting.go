package telemetry

import (
	"sync/atomic"
	"time"
)

const (
	// HangsAfter is how much longer than its route's usual time a request must wait to count as hanging.
	HangsAfter = 5 * time.Second

	// waitSlots covers the longest usual time, plus HangsAfter.
	waitSlots = 72

	// A counter of waiting has its generation above these bits, and the number of requests in them.
	countBits = 32
)

// waiting counts the requests of a route that wait for a response, by the slot in which they began to wait.
type waiting struct {
	slots [waitSlots]atomic.Uint64
	older atomic.Int64 // the requests whose counter has been reused
}

// Wait is a request that waits for its upstream's response.
type Wait struct {
	of               *waiting
	slot, generation uint32
}

// BeginWait counts a request as waiting until End is called. It never blocks, and does not allocate after the first
// call.
func (s *Series) BeginWait() Wait {
	w := s.waiting.Load()
	if w == nil {
		s.waiting.CompareAndSwap(nil, new(waiting))
		w = s.waiting.Load()
	}
	slot := s.traffic.waitSlot.Load()
	return Wait{of: w, slot: slot, generation: uint32(w.slots[slot].Add(1) >> countBits)}
}

// End ends the wait. It must be called once.
func (w Wait) End() {
	counter := &w.of.slots[w.slot]
	for {
		value := counter.Load()
		if uint32(value>>countBits) != w.generation {
			w.of.older.Add(-1)
			return
		}
		if counter.CompareAndSwap(value, value-1) {
			return
		}
	}
}

// reuse empties the counter of a slot, and moves its requests to older.
func (w *waiting) reuse(slot uint32) {
	generation := w.slots[slot].Load() >> countBits
	w.older.Add(int64(uint32(w.slots[slot].Swap((generation + 1) << countBits))))
}

// longerThan counts the requests that have certainly waited for d. The slot current began elapsed ago.
func (w *waiting) longerThan(d time.Duration, current uint32, elapsed time.Duration) uint64 {
	n := uint64(max(0, w.older.Load()))
	for back := uint32(1); back < waitSlots; back++ {
		if sinceEnd := elapsed + time.Duration(back-1)*SlotLength; sinceEnd >= d {
			n += uint64(uint32(w.slots[(current+waitSlots-back)%waitSlots].Load()))
		}
	}
	return n
}

// Hanging returns how many requests of each route have waited HangsAfter longer than is usual for that route. A request
// is counted up to SlotLength late. Routes without such requests are left out.
//
// So is a route that has lately served at least as many requests after such a wait. Long polls among quick requests
// would otherwise hang for ever, because they are too few to change the usual time.
func (t *Traffic) Hanging(now time.Time) map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	elapsed := min(max(0, now.Sub(t.advanced)), SlotLength)
	all := map[string]uint64{}
	for route, s := range t.all {
		w := s.waiting.Load()
		if w == nil {
			continue
		}
		tooLong := t.trends.UsualWait(route) + HangsAfter
		if n := w.longerThan(tooLong, t.waitSlot.Load(), elapsed); n > t.trends.ServedAfter(route, tooLong) {
			all[route] = n
		}
	}
	return all
}
