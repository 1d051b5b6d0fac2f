package failover

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Verdict is a node's report on an endpoint: the result of its health checks, and
// whether its circuit breaker is open.
type Verdict struct {
	Upstream, URL string
	Address       string // the address that the host name resolves to, or AllAddresses; empty if the node does not distinguish addresses
	Check         CheckVerdict
	Open          bool   // the breaker is open or half-open
	Since         int64  // milliseconds since 1970 by the node's clock; only displayed
	Reason        string // why the breaker opened, or else why checks fail
}

// AllAddresses is the Verdict.Address of a report that covers all addresses of a URL.
// It is sent after the reports on single addresses, because the last report on a URL
// counts for the whole URL.
const AllAddresses = "*"

// Verdicts has all reports of a node on endpoints. They change rarely, and are valid
// until the node restarts, which increases its incarnation: see NewView.
type Verdicts struct {
	Incarnation uint32
	Region      string
	Verdicts    []Verdict

	sorted bool // by upstream and URL
}

// Sorted returns v in the order in which a View finds single reports. A View does it for those that
// are not, each time it is made. The reports on one URL keep their order.
func (v Verdicts) Sorted() Verdicts {
	if v.sorted {
		return v
	}
	v.Verdicts = slices.Clone(v.Verdicts)
	v.sorted = true
	slices.SortStableFunc(v.Verdicts, func(a, b Verdict) int { return a.compare(b.Upstream, b.URL) })
	return v
}

func (v Verdict) compare(upstream, url string) int {
	if c := strings.Compare(v.Upstream, upstream); c != 0 {
		return c
	}
	return strings.Compare(v.URL, url)
}

// on returns the report on an address of a URL, or on the whole URL if address is empty. The report
// on a URL also covers its addresses if the node does not distinguish them. v must be sorted.
func (v Verdicts) on(upstream, url, address string) Verdict {
	i, _ := slices.BinarySearchFunc(v.Verdicts, upstream, func(v Verdict, upstream string) int {
		return v.compare(upstream, url)
	})
	var exact, last Verdict // the last report on an address counts
	for _, verdict := range v.Verdicts[i:] {
		if verdict.compare(upstream, url) != 0 {
			break
		}
		last = verdict
		if verdict.Address == address {
			exact = verdict
		}
	}
	if address == "" || (exact.URL == "" && last.Address == "") {
		return last
	}
	return exact
}

// Verdict returns this node's report on the endpoint, or false if there is nothing to
// report. check is the state of the node's own health checks.
func (e *Endpoint) Verdict(upstream string, check Check) (Verdict, bool) {
	if check.Verdict == CheckUnknown && e.gate.Load()&(gateOf(causeStalled)|gateOf(causeBreaker)) == 0 {
		// This is by far the most common case, and Verdict runs ten times a second for each endpoint.
		return Verdict{}, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	v := Verdict{Upstream: upstream, URL: e.url, Address: e.address, Check: check.Verdict}
	if v.Check != CheckUnknown {
		v.Since = check.Since.UnixMilli()
	}
	if v.Check == CheckDown {
		v.Reason = check.Failure
	}
	for _, kind := range []int{causeStalled, causeBreaker} {
		if gate := e.gate.Load(); gate&gateOf(kind) != 0 && (kind == causeStalled || gate&gateAnswers == 0) {
			v.Open = true
			v.Reason = e.causes[kind].reason
			v.Since = e.causes[kind].since.UnixMilli()
		}
	}
	return v, v.Open || v.Check != CheckUnknown
}

// Load is a node's report on its traffic and capacity for an upstream, in requests/s.
type Load struct {
	Upstream string
	Headroom float64 // capacity that is left: see the function Headroom
	Foreign  float64 // rate served for nodes of other regions
	Demand   float64 // rate of requests from the node's own clients
	Wanted   float64 // rate that the node wants to send to other regions: see RegionSplit
	Level    Level   // the health of the node's region

	// IsHurt is set while the region's own clients suffer at the node, so that moved requests have to give way.
	IsHurt bool

	// MovesTo has the regions to which the node moves requests, other than its home region.
	MovesTo RegionBits

	// Questioned is set in the sum of a region if any of its nodes reports an impaired level.
	Questioned bool
}

// RegionBits is a set of regions in a fixed size. It is a Bloom filter, so it rarely seems to have a further region.
type RegionBits uint64

// BitsOf returns the set that has only the named region.
func BitsOf(region string) RegionBits {
	hash := xxhash.Sum64String(region)
	return 1<<(hash%64) | 1<<(hash/64%64) | 1<<(hash/64/64%64)
}

// Has reports whether the named region is in the set.
func (b RegionBits) Has(region string) bool { return b != 0 && BitsOf(region)&^b == 0 }

// Loads has all load reports of a node. They change all the time, and are sent again
// when WorthSending.
type Loads struct {
	Incarnation uint32
	Region      string
	Loads       []Load

	sorted bool // by upstream
	// wanting has the loads in which Wanted or MovesTo is set. It is valid only if sorted is true.
	wanting []Load
}

// Sorted returns l in the order in which a View finds single reports: see Verdicts.Sorted.
func (l Loads) Sorted() Loads {
	if l.sorted {
		return l
	}
	l.Loads = slices.Clone(l.Loads)
	l.sorted = true
	slices.SortStableFunc(l.Loads, func(a, b Load) int { return strings.Compare(a.Upstream, b.Upstream) })
	for _, load := range l.Loads {
		if load.Wanted > 0 || load.MovesTo != 0 {
			l.wanting = append(l.wanting, load)
		}
	}
	return l
}

// on returns the report on an upstream, or false if there is none. l must be sorted.
func (l Loads) on(upstream string) (Load, bool) {
	i, found := slices.BinarySearchFunc(l.Loads, upstream, func(l Load, upstream string) int {
		return strings.Compare(l.Upstream, upstream)
	})
	if !found {
		return Load{}, false
	}
	return l.Loads[i], true
}

// WorthSending reports whether loads differ enough from those last sent. Demand and
// headroom must have changed by a fifth and by a margin, so that an idle mesh stays
// quiet. Traffic between regions is always sent, since the sending region
// regulates itself by it. So is every change of the level, the verdict or the moves.
func WorthSending(told, now []Load) bool {
	return !slices.EqualFunc(told, now, func(a, b Load) bool {
		return a.Upstream == b.Upstream &&
			a.Level == b.Level &&
			a.Questioned == b.Questioned &&
			a.IsHurt == b.IsHurt &&
			a.MovesTo == b.MovesTo &&
			similarRate(a.Demand, b.Demand, minMeasuredRate) &&
			similarRate(a.Headroom, b.Headroom, headroomMargin) &&
			sameOrIdle(a.Foreign, b.Foreign) &&
			sameOrIdle(a.Wanted, b.Wanted)
	})
}

// headroomMargin is small, because other regions send as many requests as the headroom allows. A small service would
// otherwise get no requests after it has recovered, or too many after it has become full.
const headroomMargin = 1

func similarRate(a, b, margin float64) bool { return math.Abs(a-b) <= margin+0.2*max(a, b) }

// sameOrIdle treats values below 1 as equal, since averages take long to reach 0.
func sameOrIdle(a, b float64) bool { return a == b || max(a, b) < 1 }

// Assumptions and limits of Headroom.
const (
	targetCPU = 0.8
	// targetSlots is the share of the slots that may be in use. If all are in use, requests queue.
	targetSlots    = 0.97
	minMeasuredCPU = 0.05 // share of the CPU; below it, the CPU time per request cannot be estimated
	// Below minMeasuredRate requests/s, the CPU time per request cannot be estimated either, because other work may use
	// most of the CPU.
	minMeasuredRate = 20
	defaultSlotTime = 100 * time.Millisecond // time that a request holds a slot, if none was measured
)

// Headroom returns how many more requests/s of an upstream a node could serve. Two
// limits apply. CPU: rate, all requests/s that the node serves now, may grow until the
// CPU use cpu, in [0,1], reaches 80 %. Connections: each request holds one of slots for
// the time mean, and used of them are in use on average. All upstreams of a node share
// its CPU; if several want to grow at the same time, load shedding decides.
func Headroom(rate, cpu float64, slots int, used float64, mean time.Duration) float64 {
	if mean <= 0 {
		mean = defaultSlotTime
	}
	room := max(0, targetSlots*float64(slots)-used) / mean.Seconds()
	switch {
	case cpu >= targetCPU:
		return 0
	case cpu >= minMeasuredCPU && rate >= minMeasuredRate:
		return min(room, rate*(targetCPU/cpu-1))
	}
	return room
}
