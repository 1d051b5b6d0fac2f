package telemetry

import (
	"sync"
	"sync/atomic"
)

// regionCounts counts requests by region in the slots of a Traffic.
type regionCounts struct{ all sync.Map } // region -> *[slots + 1]atomic.Uint32

func (r *regionCounts) add(region string, slot uint32) {
	counts, ok := r.all.Load(region)
	if !ok {
		counts, _ = r.all.LoadOrStore(region, new([slots + 1]atomic.Uint32))
	}
	counts.(*[slots + 1]atomic.Uint32)[slot].Add(1)
}

// clear empties a slot, and drops regions without a request in the others. One that is added at
// the same time may not be counted.
func (r *regionCounts) clear(slot uint32) {
	for region, counts := range r.all.Range {
		all := counts.(*[slots + 1]atomic.Uint32)
		sum := uint32(0)
		all[slot].Store(0)
		for i := range all {
			sum += all[i].Load()
		}
		if sum == 0 {
			r.all.Delete(region)
		}
	}
}

// AddElsewhere counts a client request that was sent to another region.
func (t *Traffic) AddElsewhere(region string) { t.elsewhere.add(region, t.slot.Load()) }

// Elsewhere returns the requests of the last Window that were sent to other regions, by region.
func (t *Traffic) Elsewhere() map[string]uint64 {
	sums := map[string]uint64{}
	filling := t.slot.Load()
	for region, counts := range t.elsewhere.all.Range {
		for i := range counts.(*[slots + 1]atomic.Uint32) {
			if uint32(i) != filling {
				sums[region.(string)] += uint64(counts.(*[slots + 1]atomic.Uint32)[i].Load())
			}
		}
		if sums[region.(string)] == 0 {
			delete(sums, region.(string))
		}
	}
	return sums
}
