package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// A monthly pool charges every report, because it can't tell whether the ledger, a hint or a handover has brought the
// same requests. A fault can therefore charge a few requests twice, and it can lose leases and refunds. The pool gets
// these tokens back once the ledger has caught up.

// reconcileAfter is how long a pool and the membership must be unchanged before the ledger counts as complete. The hints
// have ended by then, so they can't raise the pool again.
const reconcileAfter = hintLifetime

// reconcile lowers a pool that may be overcharged to the ledger's count, once. It returns no more than the
// margin of the limit, because the ledger still lacks the requests whose responses have not begun.
func (hs *homes) reconcile(now time.Duration, k Key, pool *tokenPool, mesh *meshState) {
	changedAt := hs.members.LastChangeAt
	isOvertaken := mesh.known > 1 && mesh.counted > pool.taken(now)+epsilon // reports of these requests may follow
	if isOvertaken || pool.lastReport < changedAt+reconcileAfter || hs.mayChargeAcrossReset(k, pool) {
		pool.mayBeOvercharged = true
	}
	isQuiet := !isOvertaken && now-max(changedAt, hs.chargedAt[k]) >= reconcileAfter
	if !pool.mayBeOvercharged || !isQuiet || mesh.liveFraction < 1 || hs.ledger == (noLedger{}) {
		return
	}
	if open := pool.excess.get().open; open.matters(now) {
		return
	}
	pool.mayBeOvercharged = false
	pool.expireLeases(now, mesh)
	margin := max(math.Floor(guessedPart*pool.limit.Burst), float64(mesh.known))
	// A large quota leaves about half of its margin to the requests that are admitted by the ledger.
	most := min(margin, math.Floor(margin/2)+float64(mesh.known))
	if excess := pool.count(now) - float64(hs.ledger.LatestUse(k)); excess > epsilon {
		pool.putBack(now, min(excess, most))
	}
}

// mayChargeAcrossReset reports whether the next report to a pool may have requests from before the key's last reset.
// The ledger has these requests in the former count.
func (hs *homes) mayChargeAcrossReset(k Key, pool *tokenPool) bool {
	reset, ok := hs.resets[k]
	return ok && hs.wallClock.at(pool.lastReport).Sub(reset.At) < reconcileAfter
}

// putBack undoes the use of tokens, beginning with the surplus. They may be those of expired leases, so a late report
// must not return these again.
func (pool *tokenPool) putBack(now time.Duration, tokens float64) {
	if fromSurplus := min(tokens, pool.surplus(now)); fromSurplus > 0 {
		pool.excess.edit().surplus.tokens -= fromSurplus
		tokens -= fromSurplus
	}
	pool.bucket.tokens = min(pool.bucket.tokens+tokens, pool.capacity())
	for i := range pool.holders {
		if holder := &pool.holders[i]; !holder.leased {
			holder.tokens = 0
		}
	}
}

// repeatsOverdueReport reports whether the first report of an entry is long unanswered. A new pool may then have started
// from a ledger that has its requests.
func repeatsOverdueReport(r *wire.Report) bool {
	return r.EntryID != 0 && sentAt(r.Seq)-sentAt(r.EntryID) > renewAfter
}
