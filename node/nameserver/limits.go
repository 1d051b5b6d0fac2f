package nameserver

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// verdict is what the rate limit decides about a datagram.
type verdict int

const (
	answer   verdict = iota
	truncate         // send a response without records, so that a real client switches to TCP
	drop
)

// rateLimiterSlots makes it unlikely that two busy networks share a slot.
const rateLimiterSlots = 1 << 14

// rateLimiter bounds the UDP responses to each network, so that forged queries cannot turn the server against a third
// party. Its memory is fixed, because networks with the same hash share a limit. It is not safe for concurrent use.
type rateLimiter struct {
	interval time.Duration // the time that one response costs; zero means no limit
	seed     maphash.Seed
	start    time.Time
	slots    [rateLimiterSlots]rateSlot
}

type rateSlot struct {
	// paidUntil is the time up to which the network has used its rate, counted from the limiter's start. It is at
	// most one second in the future.
	paidUntil time.Duration
	truncated bool // whether the last query above the limit got a truncated response
}

func newRateLimiter(perSecond int) *rateLimiter {
	l := &rateLimiter{seed: maphash.MakeSeed(), start: time.Now()}
	if perSecond > 0 {
		l.interval = time.Second / time.Duration(perSecond)
	}
	return l
}

// admit counts a query. Above the limit, every second query gets a truncated response, as in BIND and NSD. That
// response is no larger than the query, and it keeps the zone usable for a resolver whose address is being forged.
func (l *rateLimiter) admit(network netip.Prefix, now time.Time) verdict {
	if l.interval == 0 {
		return answer
	}
	slot := &l.slots[maphash.Comparable(l.seed, network)%rateLimiterSlots]
	elapsed := now.Sub(l.start)
	if next := max(slot.paidUntil, elapsed) + l.interval; next <= elapsed+time.Second {
		slot.paidUntil = next
		return answer
	}
	slot.truncated = !slot.truncated
	if slot.truncated {
		return truncate
	}
	return drop
}

const (
	// cpuShare is the part of the node's CPU that queries may use. A node rejects requests when its CPU is busy, so an
	// unbounded flood of queries would stop it from serving.
	cpuShare = 0.25

	// readCost estimates the CPU time for receiving a query, which cannot be measured apart from waiting for it.
	readCost = 2 * time.Microsecond

	// maxCost bounds what one query is charged. If a query takes longer, the goroutine was not running.
	maxCost = 200 * time.Microsecond

	// maxDebt is how much CPU time a burst of queries may use before the server pauses.
	maxDebt = 2 * time.Millisecond
)

// cpuBudget bounds the CPU time of all queries together. It is safe for concurrent use.
type cpuBudget struct {
	cpus float64 // the number of processors that queries may use

	mu        sync.Mutex
	paidUntil time.Time
}

func newCPUBudget(nodeCPUs float64) *cpuBudget { return &cpuBudget{cpus: cpuShare * nodeCPUs} }

// spend charges the work on one query, and returns how long the caller must pause.
func (b *cpuBudget) spend(began, now time.Time) time.Duration {
	cost := min(now.Sub(began), maxCost) + readCost
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.paidUntil.Before(began) {
		b.paidUntil = began
	}
	b.paidUntil = b.paidUntil.Add(time.Duration(float64(cost) / b.cpus))
	if ahead := b.paidUntil.Sub(now); float64(ahead)*b.cpus > float64(maxDebt) {
		return ahead
	}
	return 0
}
