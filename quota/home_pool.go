package quota

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// A keyPool is what a home keeps for a key. It is a *tokenPool or a *slotPool.
type keyPool interface {
	base() *basePool
	// rescale adapts the pool to a changed limit. What was used still counts.
	rescale(now time.Duration, to *Limit, mesh *meshState)
	// evictionCost returns which part of the limit would be given out again if the pool was deleted. ok is false while
	// nodes use the key.
	evictionCost(now time.Duration, mesh *meshState) (cost float64, ok bool)
	// isBusy reports whether the shares of nodes that are cut off could exceed the limit.
	isBusy() bool
}

// basePool is what both kinds of pool have: the phase, and the nodes that hold leases. A node may have 200,000 pools, so
// each is kept small.
type basePool struct {
	limit         *Limit
	leasedRate    float64        // sum over all leases, tokens/s or slots
	demand        float64        // sum over all leases
	liveHolders   int16          // nodes with a lease
	silentHolders int16          // nodes whose lease expired without being released
	usedUp        bool           // requests exceed the limit: see updateUsedUp and updateSlotsUsedUp
	phase         phase          // only home_phase.go changes it
	holders       []leaseholder  // by node
	firstHolder   [1]leaseholder // initial storage of holders: most keys are used at one node at a time
	lastReport    time.Duration

	deadlines rare[deadlines]
	outside   rare[outsideLeases]
}

func (pool *basePool) base() *basePool { return pool }

func (pool *basePool) init(now time.Duration, l *Limit) {
	pool.limit = l
	pool.lastReport = now
	pool.holders = pool.firstHolder[:0]
}

// deadlines are the times that a pool waits for, mostly after its key has moved.
type deadlines struct {
	learningSince  time.Duration // see startLearning
	learningUntil  time.Duration
	nextInquiry    time.Duration // no other nodes are asked about the key before then
	oldLeasesUntil time.Duration // until then, leases from the former home may be in use
	handoversUntil time.Duration // see isMoving
	assumedUsed    float64       // tokens that a stand-in leaves out of its pool until oldLeasesUntil: see dropAssumedUse
}

// outsideLeases are the rates or slots that nodes may be using without a valid lease from this pool.
type outsideLeases struct {
	silentRate  float64 // of the leases that expired without being released
	adoptedRate float64 // leased by another home that may still be serving the key
	healingRate float64 // leased by the other side of a partition that has just healed
}

// rare holds state that few keys need. It takes the room of one pointer until it is edited.
type rare[T any] struct{ value *T }

// get returns a copy of the state, or its zero value.
func (r rare[T]) get() (value T) {
	if r.value != nil {
		value = *r.value
	}
	return value
}

// edit returns the state for writing.
func (r *rare[T]) edit() *T {
	if r.value == nil {
		r.value = new(T)
	}
	return r.value
}

func (r rare[T]) isSet() bool { return r.value != nil }
func (r *rare[T]) clear()     { r.value = nil }

// leaseholder is a node that uses a key, as the key's home knows it.
type leaseholder struct {
	node          peers.ID
	incarnation   uint32
	steadyReports uint8   // reports since its demand last rose by half
	leased        bool    // it has a lease
	silent        bool    // its lease expired without being released
	recalled      bool    // it was asked in this period to report at once; its lease stays
	entryID       uint16  // the low bits of wire.Report.EntryID
	waiting       uint16  // tokens or slots that its waiting and denied requests need
	demand        float32 // tokens/s, or slots
	// seq is the sequence number of the node's latest report.
	seq        int64
	charged    int64         // the part of the node's admitted tokens that is charged
	tokens     float64       // leased with the latest report; if silent, what it may have used
	rate       float64       // leased, tokens/s or slots; if silent, what it was
	reportedAt time.Duration // when its latest report arrived
}

func (holder *leaseholder) process() peers.Process {
	return peers.Process{ID: holder.node, Incarnation: holder.incarnation}
}

func (holder *leaseholder) setWaiting(amount float64) {
	holder.waiting = uint16(min(max(amount, 0), math.MaxUint16))
}

// findHolder returns the leaseholder of a node. created is true if it is new.
func (pool *basePool) findHolder(node peers.ID) (holder *leaseholder, created bool) {
	i, ok := slices.BinarySearchFunc(pool.holders, node, func(holder leaseholder, n peers.ID) int {
		return cmp.Compare(holder.node, n)
	})
	if !ok {
		pool.holders = slices.Insert(pool.holders, i, leaseholder{node: node})
	}
	return &pool.holders[i], !ok
}

// isNewPeriod reports whether the pool has had no report in the present period, so that its leases need a check.
func (pool *basePool) isNewPeriod(now time.Duration, mesh *meshState) bool {
	return now/mesh.period != pool.lastReport/mesh.period
}

func (holder *leaseholder) isOverdue(now time.Duration) bool {
	return holder.leased && now > holder.reportedAt+leaseTTL+leaseGrace
}

// silenceOverdue ends the leases that were neither renewed nor released in time. Until their nodes report again, all
// that they leased counts as spent.
func (pool *basePool) silenceOverdue(now time.Duration, mesh *meshState) {
	for i := range pool.holders {
		holder := &pool.holders[i]
		holder.recalled = false
		if holder.isOverdue(now) {
			holder.tokens += holder.rate * (leaseTTL + leaseGrace).Seconds()
			holder.demand = 0
			holder.leased = false
			holder.silent = true
			mesh.peers.MarkSilent(holder.node)
		}
	}
}

// forgetPast deletes the nodes that have had no lease for long, and the rare state that no longer matters.
func (pool *basePool) forgetPast(now time.Duration) {
	pool.holders = slices.DeleteFunc(pool.holders, func(holder leaseholder) bool {
		return !holder.leased && !holder.silent && now > holder.reportedAt+forgetHolder
	})
	pool.updateSums()
	d := pool.deadlines.get()
	if pool.phase != learning && now >= max(d.oldLeasesUntil, d.handoversUntil, d.nextInquiry) {
		pool.deadlines.clear()
	}
	if pool.outside.get() == (outsideLeases{}) {
		pool.outside.clear()
	}
}

func (pool *basePool) hasUsers() bool { return pool.liveHolders > 0 || pool.silentHolders > 0 }

// awaitsSilentHolders reports whether any silent holder still counts as live, for maxSilence at most. The pool waits for
// all of them, because gossip reports the nodes beyond a partition as failed one by one.
func (pool *basePool) awaitsSilentHolders(now time.Duration, mesh *meshState) bool {
	return slices.ContainsFunc(pool.holders, func(holder leaseholder) bool {
		return holder.silent && !mesh.peers.IsGone(holder.node) && now <= holder.reportedAt+maxSilence
	})
}

func (holder *leaseholder) forgetSilence() {
	holder.silent = false
	holder.rate = 0
}

// updateSums computes the sums over all holders from scratch, so that rounding errors do
// not add up.
func (pool *basePool) updateSums() {
	pool.liveHolders = 0
	pool.silentHolders = 0
	pool.leasedRate = 0
	pool.demand = 0
	var silentRate, silentUse float64
	for i := range pool.holders {
		switch holder := &pool.holders[i]; {
		case holder.leased:
			pool.liveHolders++
			pool.leasedRate += holder.rate
			pool.demand += float64(holder.demand)
		case holder.silent:
			pool.silentHolders++
			silentRate += holder.rate
			silentUse += float64(holder.charged)
		}
	}
	if pool.limit.Slots > 0 && pool.silentHolders == 1 {
		silentRate = silentUse
	}
	if silentRate != pool.outside.get().silentRate {
		pool.outside.edit().silentRate = silentRate
	}
}
