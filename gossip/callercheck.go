package gossip

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/gossip/wire"
)

// An UnreachableCaller is a live node that has called this one in the last minute, but does
// not answer at the address that it advertises.
type UnreachableCaller struct {
	Name string
	Addr string // the address that it advertises
	From string // the IP that its calls come from
}

// callerChecks records the nodes that have called this one, and whether they answer at the
// address that they advertise. It is safe for concurrent use.
type callerChecks struct {
	queue chan callerCheck

	mu     sync.Mutex // guards byName
	byName map[string]callerCheck
}

type callerCheck struct {
	caller       wire.IdentityRequest
	from         string
	calledAt     time.Time
	checkedAt    time.Time // when the last check began, or zero if there was none
	reached      string
	failingSince time.Time // end of the first failed check since the last successful one
}

const (
	callerExpiry    = time.Minute     // how long a caller is remembered and a successful check is valid
	recheckInterval = 5 * time.Second // the wait after a failed check
	maxCallers      = 4096
	callbackWorkers = 4 // checks that run in parallel
)

func newCallerChecks() callerChecks {
	return callerChecks{queue: make(chan callerCheck, 64), byName: map[string]callerCheck{}}
}

// record stores a call, queues a check of the caller if one is due, and returns the result
// of the last check.
func (c *callerChecks) record(caller wire.IdentityRequest, from string, now time.Time) (reached string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	check, ok := c.byName[caller.Name]
	if !ok && len(c.byName) >= maxCallers {
		return ""
	}
	if !ok || check.caller.Advertised != caller.Advertised || check.caller.RunID != caller.RunID {
		check = callerCheck{}
	}
	check.caller = caller
	check.from = from
	check.calledAt = now
	pause := callerExpiry
	if check.reached == wire.ReachedNo {
		pause = recheckInterval
	}
	if now.Sub(check.checkedAt) > pause && offer(c.queue, check) { // if the queue is full, the next call tries again
		check.checkedAt = now
	}
	c.byName[caller.Name] = check
	return check.reached
}

func (c *callerChecks) setResult(caller wire.IdentityRequest, reached string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	check := c.byName[caller.Name]
	if check.caller.Advertised == caller.Advertised && check.caller.RunID == caller.RunID {
		if check.reached != reached {
			check.failingSince = time.Now()
		}
		check.reached = reached
		c.byName[caller.Name] = check
	}
}

// unreachable returns the callers that do not answer, and removes old callers.
func (c *callerChecks) unreachable(now time.Time) (all []UnreachableCaller) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, check := range c.byName {
		switch {
		case now.Sub(check.calledAt) > callerExpiry:
			delete(c.byName, name)
		case check.reached == wire.ReachedNo && check.calledAt.After(check.failingSince):
			// The node has called after a failed check, so it is alive.
			all = append(all, UnreachableCaller{Name: name, Addr: check.caller.Advertised, From: check.from})
		}
	}
	return all
}

// checkCallers calls the queued callers at the address that they advertise, until ctx ends.
func (j *joiner) checkCallers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case check := <-j.callerChecks.queue:
			// The request has no address, so that the other node does not check this one in
			// turn.
			answer, err := j.callIdentity(ctx, check.caller.Advertised, wire.IdentityRequest{Identity: j.identity()})
			if ctx.Err() != nil {
				return
			}
			reached := wire.ReachedNo
			if err == nil && answer.RunID == check.caller.RunID {
				reached = wire.ReachedYes
			}
			j.callerChecks.setResult(check.caller, reached)
		}
	}
}
