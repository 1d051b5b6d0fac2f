package spill

import (
	"time"

	"github.com/meshgw/meshgw/failover"
)

// Rank says which requests a Limit refuses first.
type Rank uint8

// The ranks, starting with the requests that are refused first.
const (
	Low Rank = iota
	Normal
	High
	Critical
	Session // the request is bound to the region, so no other region can take it
	Probe   // the request tests an endpoint or a region, and is never refused
)

// parts has the multiple of a limit's slots that each rank may fill.
var parts = [...]float64{Low: 0.7, Normal: 1, High: 1.4, Critical: 2, Session: 3, Probe: 1}

// Signal says how a request has ended.
type Signal uint8

// The outcomes of requests.
const (
	Unknown    Signal = iota // the request says nothing about the region's load
	Served                   // a response without a server error
	Failed                   // a server error or a rejection
	Unanswered               // a timeout, or a client that gave up after waiting longer than usual
)

// A Sample describes a request that has held a slot.
type Sample struct {
	Rank    Rank
	Outcome Signal
	Waited  time.Duration        // for the response head
	Usual   failover.Percentiles // how long the requests of its route wait without a queue

	held time.Duration // the part of Waited before the slot expired
}

// delay returns how much longer the request has waited than the quick requests of its route usually do.
func (r Sample) delay() time.Duration { return max(0, r.Waited-r.Usual.P10) }

// spread returns by how much the waits of the request's route usually differ.
func (r Sample) spread() time.Duration { return r.Usual.P90 - r.Usual.P10 }

// showsQueue reports whether the request's wait says how long the queue is. A quick error has not been in the queue,
// whereas a slow error may be a timeout behind the gateway.
func (r Sample) showsQueue() bool { return r.Outcome != Failed || r.delay() > 0 }
