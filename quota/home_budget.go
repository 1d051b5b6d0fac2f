package quota

import (
	"math"
	"time"
)

// budget is the rate that this home may lease in total.
func (pool *basePool) budget(mesh *meshState) float64 {
	l := pool.limit
	whole := l.whole()
	isolated := l.Isolated
	outside := pool.outside.get()
	r := whole
	if !l.Open {
		r = min(whole, l.sideBudget(mesh.liveFraction)+outside.healingRate)
	}
	mayHaveOtherHome := mesh.standIn || (mesh.maybePartition && outside.adoptedRate > 0)
	if !l.Open && mayHaveOtherHome {
		standing := l.standingShare(mesh.known) * int64(len(mesh.live)) // the other home reserves these too
		r = min(r, pool.standInBudget(whole, mesh)+float64(standing))
	}
	switch { // hold back what silent nodes may still use
	case pool.silentHolders > 1 || l.Slots > 0: // probably a partition, or slots that may still be in use
		r = min(r, whole-outside.silentRate)
	case pool.silentHolders == 1: // probably a crash
		r -= isolated * whole / float64(mesh.known)
	}
	if mesh.unanswering > 0 && !l.Open {
		answering := float64(max(1, mesh.reachable-mesh.unanswering)) / float64(mesh.known)
		standing := l.standingShare(mesh.known) * int64(mesh.unanswering) // standingReserve still includes these
		r = min(r, l.sideBudget(answering)+float64(standing))
	}
	return r
}

// standInBudget is the budget while another node may also be serving the key: only what
// nodes reported as leased by it.
func (pool *basePool) standInBudget(whole float64, mesh *meshState) float64 {
	isolated := pool.limit.Isolated
	here := float64(pool.liveHolders) / float64(mesh.known)
	switch {
	case here > 0.5: // most nodes report here; another home, if there is one, serves the others
		return whole * usableShare(here, isolated)
	case pool.liveHolders < 2 && mesh.standIn: // no other node reports here: this one may be cut off
		return isolated * whole / float64(mesh.known)
	default:
		return pool.outside.get().adoptedRate
	}
}

// capacity is the most tokens that the pool can hold: the burst, less what is reserved
// for the other sides of a partition.
func (pool *tokenPool) capacity() float64 {
	split := pool.split.get()
	switch split.othersPart {
	case 0:
		return pool.limit.Burst - split.reserved
	case 1:
		return 0
	default: // a side that may use the limit at all must be able to collect a whole token
		return max(1, math.Round(pool.limit.Burst*(1-split.othersPart)))
	}
}

// divideBurst reduces the pool to this side's part of the burst during a partition. Otherwise each side would grant
// the whole burst.
func (pool *tokenPool) divideBurst(mesh *meshState) {
	l := pool.limit
	othersPart := 0.0
	switch {
	case l.durable():
		pool.reserveForOthers(mesh)
	case !l.Open:
		othersPart = 1 - usableShare(mesh.liveFraction, l.Isolated)
	}
	if othersPart != pool.split.get().othersPart {
		pool.split.edit().othersPart = othersPart
		pool.bucket.tokens = min(pool.bucket.tokens, pool.capacity())
	}
}

// reserveForOthers reserves the part of a long quota that the other sides of a partition
// may use; otherwise each side would grant the whole burst. The reserve returns to the
// pool when the partition ends. What the others used arrives with their records, or in the ledger.
func (pool *tokenPool) reserveForOthers(mesh *meshState) {
	part := 1.0
	split := pool.split.get()
	if !pool.limit.Open {
		part = max(usableShare(mesh.liveFraction, pool.limit.Isolated), epsilon)
	}
	if part == split.localShare() {
		return
	}
	tokens := max(pool.bucket.tokens, 0)
	moved := tokens * (1 - part/split.localShare())
	if part >= 0.5 {
		moved = tokens - keepOne(tokens, part/split.localShare())
	}
	if part > split.localShare() {
		moved = -split.reserved * (part - split.localShare()) / (1 - split.localShare())
	}
	pool.bucket.tokens -= moved
	pool.split.edit().reserved += moved
	pool.split.edit().ownPart = part
}

// sideBudget returns the rate or the slots that a side may use if it has the given share of the nodes. A side with at
// least half of the nodes keeps one slot, because a part of a slot admits no request.
func (l *Limit) sideBudget(share float64) float64 {
	part := usableShare(share, l.Isolated)
	if l.Slots > 0 {
		return keepOne(float64(l.Slots), part)
	}
	return l.Rate * part
}

// keepOne returns a part of some tokens or slots. If the part is half or more, the result includes one of them whole.
func keepOne(amount, part float64) float64 {
	if part < 0.5 {
		return amount * part
	}
	return max(amount*part, min(amount, 1))
}

// usableShare is the part of a limit that one side of a partition may use, if it has the
// given share of the nodes. Over all sides the parts add up to at most 1.
func usableShare(share, isolated float64) float64 {
	switch {
	case share >= 1:
		return 1
	case share > 0.5:
		return 1 - isolated*(1-share)
	case share == 0.5: // exact, as share is a quotient of two integers
		return 0.5
	default:
		return isolated * share
	}
}

// watchIfBusy has the other nodes watched while the shares of cut-off nodes could exceed the limit of a pool.
func (hs *homes) watchIfBusy(now time.Duration, pool keyPool) {
	if !pool.base().limit.Open && pool.isBusy() {
		hs.peers.KeepWatching(now)
	}
}
