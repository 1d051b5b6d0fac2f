package trend

import (
	"slices"
	"time"
)

// Outage is the latest period in which the requests of a route have failed.
type Outage struct {
	Age    time.Duration `json:"age"` // the time since it began
	Failed uint64        `json:"failed"`

	// The node fills in these fields from its records.
	Status string `json:"status,omitempty"` // the commonest status or error code
	Region string `json:"region,omitempty"` // the region in which most requests have failed, if that is known
}

// NoResponse is the status of the requests whose clients have given up waiting.
const NoResponse = "no response"

// These bounds separate an outage from stray errors.
const (
	minOutageFailures = 3
	calmRequests      = 20 // so many requests without a failure can end an outage
	calmTime          = 30 * time.Second
)

// streak is a series of slots with failed requests.
type streak struct {
	began, last time.Time // the starts of the first and the last slot with failures
	requests    Tally     // since it began
	calm        uint64    // the requests since the last slot with failures
}

// hasEnded reports whether a failure at a time would begin a new streak.
func (s *streak) hasEnded(at time.Time) bool {
	if at.Sub(s.last) > time.Duration(period)*SlotLength {
		return true
	}
	return s.calm >= calmRequests && (at.Sub(s.last) > calmTime || s.requests.Share(Failed) < MinShare)
}

// outages follows the failures of a route. Unlike the slots, it remembers the start of an outage of any length.
type outages struct {
	latest    streak
	confirmed streak // the latest streak that was more than stray errors
}

// add records a slot that began at a time. The zero time means that the tracker has only just started.
func (o *outages) add(start time.Time, s *Slot) {
	slot := Tally{All: uint64(s.Requests), Failed: uint64(s.Failed)}
	if slot.Share(Failed) < MinShare/2 {
		o.latest.requests.Add(slot)
		o.latest.calm += slot[All]
		return
	}
	if start.IsZero() {
		return
	}
	if o.latest.hasEnded(start) {
		o.latest = streak{began: start}
	}
	o.latest.requests.Add(slot)
	o.latest.last = start
	o.latest.calm = 0
	if o.latest.requests[Failed] >= minOutageFailures {
		o.confirmed = o.latest
	}
}

func (o *outages) report(now time.Time) Outage {
	for _, s := range [...]streak{o.confirmed, o.latest} {
		if now.Sub(s.last) <= time.Duration(period+1)*SlotLength {
			return Outage{Age: max(now.Sub(s.began), time.Millisecond), Failed: s.requests[Failed]}
		}
	}
	return Outage{}
}

// FailureRate returns the requests per second that fail now. It is zero if the latest requests show that the route has
// recovered, although Failing still counts the earlier failures.
func (r *Route) FailureRate() float64 {
	worst, _ := r.Failing()
	window := r.Moment
	slots := moment
	if float64(window[All])*worst.Share(Failed) < minOutageFailures { // too few requests to show a recovery
		window = r.Minute
		slots = minute
	}
	if !window.IsFailing() && window.Share(Failed) < max(MinShare, worst.Share(Failed))/2 {
		return 0
	}
	length := time.Duration(slots)*SlotLength + SlotLength/2 // a window includes the slot that is being filled
	if r.Outage.Age > 0 {
		length = min(length, max(r.Outage.Age, SlotLength))
	}
	return float64(window[Failed]) / length.Seconds()
}

// SharesTrouble reports whether routes that a change has not touched have the trouble for which the change is blamed.
// The cause is then something that the routes have in common.
func (r *Route) SharesTrouble(h Harm, all []Route) bool {
	// A quiet route needs a while for its first failure.
	const earlier, later = 2 * SlotLength, 20 * time.Second
	slowed := 0
	for i := range all {
		other := &all[i]
		if slices.ContainsFunc(other.Changes, func(e Effect) bool { return e.Version == h.Version }) {
			continue
		}
		if _, isSlow := other.Slowed(); isSlow {
			slowed++
		}
		_, isFailing := other.Failing()
		beganTogether := other.Outage.Age <= h.Age+earlier && other.Outage.Age >= max(1, h.Age-later)
		if h.Kind == Failed && isFailing && beganTogether && r.Outage.resembles(other.Outage) {
			return true
		}
	}
	// It is not known when a route became slow, so a single route may be a coincidence.
	return h.Kind == Slow && slowed > 1
}

// resembles reports whether two outages have the same status, as far as that is known.
func (o Outage) resembles(other Outage) bool {
	return o.Status == other.Status || o.Status == "" || other.Status == ""
}
