package peers

import "time"

// These durations are shared with package quota, whose DESIGN.md has a table of all timers.
const (
	// LeaseTTL is how long a lease lasts, from the sending of the report that it answers.
	LeaseTTL = 1500 * time.Millisecond
	// RenewAfter is the age at which a lease is renewed. An answer that takes so long is overdue.
	RenewAfter = LeaseTTL * 6 / 10
	// SettleTime is how long after a change of the members the leases of former homes may still be in use.
	SettleTime = 2 * LeaseTTL
	// MinWait is the shortest time that a request waits for its home.
	MinWait = 25 * time.Millisecond
	// MaxWait is the longest time that a request waits for its home.
	MaxWait = 500 * time.Millisecond
	// PartitionDoubt is how long after a failure more nodes may fail, because a partition has begun.
	PartitionDoubt = 10 * time.Second
	// PingInterval is the time between two pings of a node that is quiet.
	PingInterval = 200 * time.Millisecond
)

const (
	pingAfter = 400 * time.Millisecond // a busy home pings a node that has been quiet for so long
	busyPause = time.Second            // a home that has said that it is busy gets no calls for so long

	forgetFailed = 10 * time.Minute // how long a failed node counts as a member on a side with less than half of the nodes
	forgetDead   = time.Minute      // how long it counts there if its address refuses connections: see countKnown
	restartTime  = 2 * time.Minute  // how long a node that has left may be about to return: see findRestarting
	drainTime    = 35 * time.Second // how long a node with the default settings may serve requests after `serf leave`
)
