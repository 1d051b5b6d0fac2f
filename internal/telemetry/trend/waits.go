package trend

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/histogram"
)

// WaitClasses is the number of classes into which the waits for an upstream are sorted. Class 0 has the waits below
// 250 ms, and each further class ends at twice the wait of the class before it.
const WaitClasses = 10

const (
	shortWait = 250 * time.Millisecond

	// slowClasses is the distance from the class of the median to the first slow class. A slow request thus takes at
	// least 500 ms, and two to four times as long as the median.
	slowClasses = 2

	// forgetting is the share of the usual waits that remains after a slot.
	forgetting = 1 - float64(SlotLength)/float64(10*time.Minute)
	// minKnownFor is the number of slots from the first request until waits are judged.
	minKnownFor = int(14 * time.Second / SlotLength)
	// After maxSlowSlots slots, a slow route counts as usual.
	maxSlowSlots = int(30 * time.Minute / SlotLength)
)

var classEnds = histogram.Exponential(shortWait, 2, WaitClasses)

// ClassOf returns the class of a wait. A wait that equals the end of a class belongs to the next class.
func ClassOf(wait time.Duration) int { return classEnds.Index(wait + 1) }

// startOf returns the shortest wait of a class above 0.
func startOf(class int) time.Duration { return shortWait << (class - 1) }

// usualWaits is a moving histogram of how long the requests of a route have waited for its upstream.
type usualWaits struct {
	classes   [WaitClasses]float64
	slowSlots int // the consecutive slots that were not learned, because the route was slow
}

// learn adds the served requests of a slot.
func (u *usualWaits) learn(s *Slot) {
	short := float64(s.Requests) - float64(s.Failed) - float64(s.Rejected)
	for class := 1; class < WaitClasses; class++ {
		u.classes[class] = forgetting*u.classes[class] + float64(s.Waits[class])
		short -= float64(s.Waits[class])
	}
	u.classes[0] = forgetting*u.classes[0] + max(0, short)
}

// firstSlowClass returns the class from which a request is slow. It can be above the last class.
func (u *usualWaits) firstSlowClass() int {
	return histogram.Percentile(u.classes[:], 50) + slowClasses
}

// UsualWait returns the time within which 99 % of a route's requests usually get a response, rounded up to the end of
// its class. It is zero for a route without recent requests.
func (t *Tracker) UsualWait(route string) time.Duration {
	line := t.routes[route]
	if line == nil {
		return 0
	}
	return classEnds[histogram.Percentile(line.waits.classes[:], 99)]
}

// firstLongClass is the class of the waits from four to eight seconds.
const firstLongClass = 5

// longWaits counts the requests of a slot that got their response after a long wait.
type longWaits struct {
	slot    int
	classes [WaitClasses - firstLongClass]uint32
}

func (l *timeline) addLongWaits(slot int, s *Slot) {
	l.longWaits = slices.DeleteFunc(l.longWaits, func(w longWaits) bool { return slot-w.slot > minute })
	if long := s.Waits[firstLongClass:]; sumOf(long) > 0 {
		l.longWaits = append(l.longWaits, longWaits{slot, [WaitClasses - firstLongClass]uint32(long)})
	}
}

// ServedAfter returns how many requests of a route were served in the last minute after they may have waited for d.
// Waits below four seconds are never counted.
func (t *Tracker) ServedAfter(route string, d time.Duration) (n uint64) {
	line := t.routes[route]
	if line == nil {
		return 0
	}
	for _, w := range line.longWaits {
		if t.slot-w.slot <= minute {
			n += uint64(sumOf(w.classes[max(0, ClassOf(d)-firstLongClass):]))
		}
	}
	return n
}

// slowWaits returns the counts of the slow classes among counts.
func slowWaits[T any](u *usualWaits, counts *[WaitClasses]T) []T {
	return counts[min(u.firstSlowClass(), WaitClasses):]
}

// tally returns the usual requests, and how many of them are slow.
func (u *usualWaits) tally() Tally {
	return Tally{All: uint64(sumOf(u.classes[:]) + 0.5), Slow: uint64(sumOf(slowWaits(u, &u.classes)) + 0.5)}
}

func sumOf[T uint32 | float64](counts []T) (sum T) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
