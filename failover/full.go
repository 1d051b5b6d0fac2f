package failover

import (
	"slices"
	"time"
)

// PickWithRoom returns an endpoint that has room for a request which waits in the queue of full, or nil if the request
// should stay. The endpoint has the priority level of full, or the first level if the balancer no longer has full.
// The parameter key is a random number.
func (b *Balancer) PickWithRoom(now time.Time, key uint64, tried []*Endpoint, full *Endpoint) *Endpoint {
	level := b
	for lower := b.nextPriority; lower != nil; lower = lower.nextPriority {
		if slices.ContainsFunc(lower.candidates, func(c candidate) bool { return c.endpoint == full }) {
			level = lower
		}
	}
	if e := level.avoidQueue(&choice{now: now, key: key, tried: tried}, full); e != full {
		return e
	}
	return nil
}

// avoidQueue returns picked, unless the request would have to wait there while another endpoint has room for it. It
// then chooses by weight among the endpoints that have room. The keys of ConsistentHash and the probes of breakers stay.
//
// An endpoint that fails fast always has room, so it takes no requests from an endpoint that works.
func (b *Balancer) avoidQueue(ch *choice, picked *Endpoint) *Endpoint {
	if !picked.isFull() || b.policy == ConsistentHash || picked.gate.Load()&gateBreaker != 0 {
		return picked
	}
	best := picked
	sum := 0.0
	for i := range b.candidates {
		c := &b.candidates[i]
		if c.endpoint.isFull() || (c.endpoint.failedLast.Load() && !picked.failedLast.Load()) {
			continue
		}
		if ok, probe := ch.admits(c.endpoint); !ok || probe {
			continue
		}
		sum += c.weight
		if fraction(ch.random())*sum < c.weight {
			best = c.endpoint
		}
	}
	return best
}

// isFull reports whether a further request would have to wait in the endpoint's queue.
func (e *Endpoint) isFull() bool {
	most := int64(e.settings.Load().MaxRequests)
	return most > 0 && e.inflight.Load()+e.Queued.Load() >= most
}
