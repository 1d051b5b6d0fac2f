package quota

import (
	"math"
	"time"
)

// refunded returns by how many tokens the records of a long quota exceed its use. A former home's last record includes
// the reservations that were open at the time, and that home never hears of their refunds.
func (hs *homes) refunded(now time.Duration, k Key, pool *tokenPool) int64 {
	mesh := hs.meshState(now, k)
	mesh.standIn = false
	pool.fillPool(now, pool.budget(&mesh))
	recorded := hs.records.taken(k, hs.wallClock.at(now), pool.limit)
	return int64(max(0, math.Round(recorded-pool.taken(now))))
}

// adoptCount gives a pool the refunds that a handover includes. It does so only if the pool has all that it knows from
// records. Use that the records show beyond the refunds still counts, because the former home has not heard of it.
func (hs *homes) adoptCount(now time.Duration, pool *tokenPool, m quotaCount) {
	_, isUnrecorded := hs.unrecorded[m.key]
	knowsMoreThanRecords := pool.hasOwnUse || isUnrecorded || pool.liveHolders > 0
	if knowsMoreThanRecords || !hs.members.NoRecentFailure(now) {
		return
	}
	recorded := hs.records.taken(m.key, hs.wallClock.at(now), pool.limit)
	taken := math.Round(max(m.missing, recorded-float64(m.refunded), hs.counted(m.key, pool.limit)))
	unused := max(0, pool.limit.Burst-taken)
	pool.bucket = bucket{keepOne(unused, pool.split.get().localShare()), now}
	if pool.split.isSet() { // see reserveForOthers
		pool.split.edit().reserved = unused - pool.bucket.tokens
	}
}
