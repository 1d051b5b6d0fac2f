package trend

import (
	"maps"
	"slices"
	"sort"
	"time"
)

// SlotLength is how often a Tracker must be advanced.
const SlotLength = 2 * time.Second

// ChangeWindow is how long a change can be blamed.
const ChangeWindow = 10 * time.Minute

// The lengths of windows, in slots.
const (
	onset  = int(6 * time.Second / SlotLength)
	latest = int(10 * time.Second / SlotLength)
	moment = int(20 * time.Second / SlotLength)
	minute = int(time.Minute / SlotLength)
	period = 5 * minute
	kept   = int(ChangeWindow/SlotLength) + minute
)

// Slot counts the requests of one route that have ended in one slot.
type Slot struct {
	Requests, Failed, Rejected uint32
	Waits                      [WaitClasses]uint32 // by ClassOf; class 0 need not be counted
}

// Tracker keeps the counts of a node's routes for eleven minutes. The zero value is ready to use. It is not safe for
// concurrent use.
type Tracker struct {
	slot   int         // the number of the slot that is being filled
	ends   []time.Time // the end times of the latest slots, oldest first
	routes map[string]*timeline
}

// timeline has the recent requests of one route.
type timeline struct {
	steps    []step // the slots that had requests, oldest first
	first    int    // the slot of the first request
	waits    usualWaits
	outages  outages
	lastSlow int           // the latest slot with a slow request
	slowWait time.Duration // the longest that the latest slow requests can have waited

	longWaits []longWaits // of the last minute, oldest first
}

type step struct {
	slot   int32
	counts [kinds]uint32
}

func (s step) tally() (t Tally) {
	for kind, n := range s.counts {
		t[kind] = uint64(n)
	}
	return t
}

// Add records the requests of a route in the slot that is about to end.
func (t *Tracker) Add(route string, s Slot) {
	if s.Requests == 0 {
		return
	}
	if t.routes == nil {
		t.routes = map[string]*timeline{}
	}
	if t.routes[route] == nil {
		t.routes[route] = &timeline{first: t.slot}
	}
	t.routes[route].add(t.slot, &s)
	t.routes[route].addLongWaits(t.slot, &s)
	t.routes[route].outages.add(t.slotStart(), &s)
}

// slotStart returns when the current slot began. It is zero during the first slot.
func (t *Tracker) slotStart() time.Time {
	if len(t.ends) == 0 {
		return time.Time{}
	}
	return t.ends[len(t.ends)-1]
}

// Advance ends the slot, and forgets what is too old.
func (t *Tracker) Advance(now time.Time) {
	t.slot++
	t.ends = append(t.ends[max(0, len(t.ends)-kept):], now)
	if t.slot%moment != 0 {
		return
	}
	for route, line := range t.routes {
		line.steps = slices.Delete(line.steps, 0, line.indexOf(t.slot-kept))
		if len(line.steps) == 0 {
			delete(t.routes, route)
		}
	}
}

// slotAt returns the slot during which a time has passed.
func (t *Tracker) slotAt(at time.Time) int {
	first := sort.Search(len(t.ends), func(i int) bool { return t.ends[i].After(at) })
	endedLater := len(t.ends) - first
	return t.slot - endedLater
}

// add appends a slot. The usual waits do not learn from it while the route is slow, or a lasting incident would soon
// look normal. Weak evidence suffices for that, because a node may see only a few of the route's requests.
func (l *timeline) add(slot int, s *Slot) {
	if slot-l.first < minKnownFor {
		l.waits.learn(s)
		l.steps = append(l.steps, l.stepOf(slot, s))
		return
	}
	latest := l.stepOf(slot, s)
	l.steps = append(l.steps, latest)
	if latest.counts[Slow] > 0 {
		slow := slowWaits(&l.waits, &s.Waits)
		commonest := l.waits.firstSlowClass() + slices.Index(slow, slices.Max(slow))
		l.slowWait = startOf(commonest + 1)
		l.lastSlow = slot
	}
	isSlow := slot-l.lastSlow <= minute && slices.ContainsFunc([]int{0, moment, minute}, func(slots int) bool {
		return l.since(slot-slots).hasRisen(l.waits.tally(), Slow, plausible)
	})
	if isSlow {
		l.waits.slowSlots++
	} else {
		l.waits.slowSlots = 0
	}
	if !isSlow || l.waits.slowSlots > maxSlowSlots {
		l.waits.learn(s)
	}
}

func (l *timeline) stepOf(slot int, s *Slot) step {
	slow := sumOf(slowWaits(&l.waits, &s.Waits))
	return step{int32(slot), [kinds]uint32{All: s.Requests, Failed: s.Failed, Rejected: s.Rejected, Slow: slow}}
}

// indexOf returns the index of the first step that is not before a slot.
func (l *timeline) indexOf(slot int) int {
	return sort.Search(len(l.steps), func(i int) bool { return int(l.steps[i].slot) >= slot })
}

// since returns the requests from a slot on.
func (l *timeline) since(slot int) Tally { return sumOfSteps(l.steps[l.indexOf(slot):]) }

// between returns the requests from one slot up to, but not including, a later slot.
func (l *timeline) between(from, to int) Tally {
	return sumOfSteps(l.steps[l.indexOf(from):l.indexOf(to)])
}

func sumOfSteps(steps []step) (sum Tally) {
	for i := range steps {
		for kind, n := range &steps[i].counts {
			sum[kind] += uint64(n)
		}
	}
	return sum
}

// Report returns the trends of all routes with recent requests, in no particular order. filling has the requests of
// the slot that has not ended yet, by route. changesOf returns the recent changes of a route, newest first.
func (t *Tracker) Report(now time.Time, filling map[string]Slot, changesOf func(route string) []Change) []Route {
	lines := make(map[string]*timeline, len(t.routes))
	maps.Copy(lines, t.routes)
	for route, s := range filling {
		line := timeline{first: t.slot}
		if known := lines[route]; known != nil {
			line = *known
		}
		// The step lies beyond the length of the original, which stays as it is.
		line.steps = append(line.steps, line.stepOf(t.slot, &s))
		line.outages.add(t.slotStart(), &s)
		lines[route] = &line
	}
	var all []Route
	for name, line := range lines {
		r := Route{
			Name:    name,
			Instant: line.since(t.slot - 1),
			Latest:  line.since(t.slot - latest),
			Moment:  line.since(t.slot - moment),
			Minute:  line.since(t.slot - minute),
			Period:  line.since(t.slot - period),
			Outage:  line.outages.report(now),
			Changes: t.effects(now, line, lines, changesOf(name)),
		}
		if t.slot-line.first > minKnownFor {
			r.UsualWaits = line.waits.tally()
			r.SlowFrom = startOf(line.waits.firstSlowClass())
		} else {
			r.Moment[Slow] = 0
			r.Minute[Slow] = 0
		}
		if r.Period[All] > 0 || len(r.Changes) > 0 {
			all = append(all, r)
		}
	}
	return all
}
