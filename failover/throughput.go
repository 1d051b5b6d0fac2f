package failover

import (
	"math"
	"time"
)

const (
	// throughputMemory is about the time over which an endpoint's usual rate is measured.
	throughputMemory = 30 * time.Second

	// busyShare is the part of its usual rate that a busy endpoint must still serve. A queue yields at least the usual
	// rate, and the rest is a margin for chance. An endpoint whose workers are nearly all stuck stays below it.
	busyShare = 0.5
)

// Throughput is the rate at which an endpoint serves this node's requests while it passes its health checks. It tells
// a check that has waited in a queue from a check of a hung endpoint. The zero value knows no requests.
type Throughput struct {
	served, seconds float64 // sums in which earlier periods weigh less

	total uint64 // the endpoint's served requests at the latest passed check
	at    time.Time
}

// Learn adds the time since the previous passed check. total is the number of requests that the endpoint has ever
// served.
func (t *Throughput) Learn(now time.Time, total uint64) {
	if !t.at.IsZero() {
		elapsed := now.Sub(t.at).Seconds()
		kept := math.Exp(-elapsed / throughputMemory.Seconds())
		t.served = kept*t.served + float64(total-t.total)
		t.seconds = kept*t.seconds + elapsed
	}
	t.total = total
	t.at = now
}

// IsKeptUp reports whether an endpoint that has served so many requests in a period is still working.
func (t *Throughput) IsKeptUp(served uint64, period time.Duration) bool {
	return served > 0 && float64(served)*t.seconds >= busyShare*t.served*period.Seconds()
}
