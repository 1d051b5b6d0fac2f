package spill

import "time"

const (
	// holdMargin is how much longer than a later request a request can hold its slot. A queue delays the later request
	// too, so a request that waits longer is waiting for something else, such as an event or its own upload.
	holdMargin = 2 * time.Second

	// cohortTime is the precision with which slots expire.
	cohortTime = 100 * time.Millisecond
)

// holders counts the requests that hold a slot. Slots expire, because long polls would otherwise collect all of them.
type holders struct {
	count   float64
	cohorts []*cohort // the oldest first

	// These describe the newest request that has a result.
	newestBegan time.Time
	newestWait  time.Duration
}

// A cohort is the requests that took their slots at about the same time.
type cohort struct {
	began time.Time
	count float64 // zero once the slots have expired
}

// A Ticket stands for the slot of an admitted request.
type Ticket struct{ cohort *cohort }

// add gives a request a slot.
func (h *holders) add(now time.Time) Ticket {
	if len(h.cohorts) == 0 || now.Sub(h.cohorts[len(h.cohorts)-1].began) > cohortTime {
		h.cohorts = append(h.cohorts, &cohort{began: now})
	}
	latest := h.cohorts[len(h.cohorts)-1]
	latest.count++
	h.count++
	return Ticket{latest}
}

// remove frees a slot, unless it has expired.
func (h *holders) remove(t Ticket) {
	if t.cohort.count > 0 {
		t.cohort.count--
		h.count--
	}
}

// expire frees the slots that have been held for too long.
func (h *holders) expire(now time.Time) {
	for len(h.cohorts) > 0 && now.Sub(h.cohorts[0].began) > h.longestHold() {
		h.count -= h.cohorts[0].count
		h.cohorts[0].count = 0
		h.cohorts = h.cohorts[1:]
	}
}

// longestHold returns the time after which a slot expires.
func (h *holders) longestHold() time.Duration { return h.newestWait + holdMargin }

// observeWait takes the wait of a request into account, unless a later request has overtaken it.
func (h *holders) observeWait(now time.Time, waited time.Duration) {
	if began := now.Add(-waited); began.After(h.newestBegan) {
		h.newestBegan = began
		h.newestWait = waited
	}
}
