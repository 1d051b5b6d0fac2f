package spill

import "time"

// Rank says which requests a Limit refuses first. Gateways exchange these numbers, so they cannot change.
type Rank uint8

// The ranks. Among the moved requests, a lower rank is refused first.
const (
	Own Rank = iota // the request is not moved, and is never refused
	Low
	Normal
	High
	Critical
	Session // the request is bound to the region, so no other region can take it
	Probe   // the request tests an endpoint or a region, and is never refused
)

// A Source says where a request comes from.
type Source struct {
	Route  string
	Client uint64 // the hash of the client's address
}

// A Claim describes a request that asks for a place in a region.
type Claim struct {
	Rank Rank

	// IsReturning is set if the request is moved only because it returns to its home region.
	IsReturning bool

	waitMillis uint16 // a Duration would double the size of the claim that every request carries
}

// Wait returns how long the request may wait for room before it is refused.
func (c Claim) Wait() time.Duration { return time.Duration(c.waitMillis) * time.Millisecond }

// WithWait returns the claim with another wait, which it keeps between zero and LongestWait.
func (c Claim) WithWait(wait time.Duration) Claim {
	c.waitMillis = uint16(min(max(0, wait), LongestWait).Milliseconds())
	return c
}

// IsGuest reports whether the request has another home region, and so gives way to this region's own clients.
func (c Claim) IsGuest() bool { return c.Rank != Own && c.Rank != Probe && !c.IsReturning }

// Signal says what the end of a request shows about the load of its region.
type Signal uint8

// The signals.
const (
	Unknown    Signal = iota // nothing
	Served                   // a response without a server error
	Failed                   // a server error or a rejection
	Unanswered               // a timeout, or a client that gave up after waiting longer than usual
)
