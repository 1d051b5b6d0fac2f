package failover

import (
	"sync/atomic"
	"time"
)

// Retries may add a configured percentage to the requests of the last 10 s, as in
// GEP-3388 of the Gateway API, so that they cannot turn an outage into an overload.
const (
	// budgetSlots is the number of slots, each of which covers one second.
	budgetSlots    = 10
	minRetries     = 10 // always allowed within the window, so that a quiet upstream can retry too
	requestBits    = 24
	retryBits      = 20
	slotMask       = 1<<(64-requestBits-retryBits) - 1
	requestCount   = 1 << retryBits
	maxSlotRetries = requestCount - 1
	maxSlotRequest = 1<<requestBits - 1
)

// RetryBudget limits the retries of an upstream by the number of its requests. It is
// safe for concurrent use and lock-free.
type RetryBudget struct {
	epoch time.Time
	slots [budgetSlots]atomic.Uint64 // packed: second | requests | retries
}

// NewRetryBudget returns an empty budget.
func NewRetryBudget(now time.Time) *RetryBudget { return &RetryBudget{epoch: now} }

// Request counts a request, once whatever the number of attempts.
func (b *RetryBudget) Request(now time.Time) {
	b.add(b.second(now), requestCount)
}

// Retry reports whether a retry is allowed at now, and counts it. It is if there were
// fewer retries in the last 10 s than percent of the requests, or fewer than 10.
// Concurrent callers may exceed the limit by a few.
func (b *RetryBudget) Retry(now time.Time, percent int) bool {
	second := b.second(now)
	var requests, retries uint64
	for i := range b.slots {
		slot := b.slots[i].Load()
		if age := (second - slot>>(requestBits+retryBits)) & slotMask; age < budgetSlots {
			requests += slot >> retryBits & maxSlotRequest
			retries += slot & maxSlotRetries
		}
	}
	if percent <= 0 || retries >= max(minRetries, requests*uint64(percent)/100) {
		return false
	}
	b.add(second, 1)
	return true
}

// second returns the seconds since the epoch plus budgetSlots, so that slots never used
// count as old.
func (b *RetryBudget) second(now time.Time) uint64 {
	return uint64(now.Sub(b.epoch)/time.Second+budgetSlots) & slotMask
}

// add adds n to the slot of second, after clearing what an older second left there.
func (b *RetryBudget) add(second, n uint64) {
	slot := &b.slots[second%budgetSlots]
	for {
		old := slot.Load()
		next := old
		if old>>(requestBits+retryBits) != second {
			next = second << (requestBits + retryBits)
		}
		if (n == 1 && next&maxSlotRetries == maxSlotRetries) ||
			(n > 1 && next>>retryBits&maxSlotRequest == maxSlotRequest) {
			return // counters are full, at millions of requests per second
		}
		if slot.CompareAndSwap(old, next+n) {
			return
		}
	}
}
