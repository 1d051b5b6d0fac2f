package quota

import (
	"maps"
	"time"
)

// audit measures how exactly limits are kept, from the reports that arrive at this node
// as a home. Engine.loopMu guards it.
type audit struct {
	overshoot map[limitID]float64 // tokens admitted beyond rate and burst
	ages      Ages
}

// Ages is a histogram of the time between two reports of a node to a home. Usage in
// between was unknown to the home.
type Ages struct {
	UpTo  [ageBounds]uint64 // cumulative counts, for the bounds of AgeBounds
	Count uint64
	Sum   time.Duration
}

const ageBounds = 5

// AgeBounds returns the upper bounds of Ages.UpTo. The last one is the duration of a
// lease: longer gaps are of nodes that were unreachable.
func AgeBounds() [ageBounds]time.Duration {
	return [...]time.Duration{
		100 * time.Millisecond,
		250 * time.Millisecond,
		500 * time.Millisecond,
		time.Second,
		leaseTTL,
	}
}

func newAudit() *audit { return &audit{overshoot: map[limitID]float64{}} }

// record processes a report in which holder says that it admitted usedTokens.
func (a *audit) record(now time.Duration, pool *tokenPool, holder *leaseholder, usedTokens int64) {
	age := now - holder.reportedAt
	if over := pool.overshoot(now, age, float64(usedTokens)); over > 0 {
		a.overshoot[pool.limit.id()] += over
	}
	if !holder.leased && !holder.silent {
		return
	}
	a.ages.Count++
	a.ages.Sum += age
	for i, most := range AgeBounds() {
		if age <= most {
			a.ages.UpTo[i]++
		}
	}
}

// keepOnly deletes the counts of limits that no longer exist.
func (a *audit) keepOnly(limits map[limitID]*Limit) {
	maps.DeleteFunc(a.overshoot, func(id limitID, _ float64) bool { return limits[id] == nil })
}

// overshoot charges usedTokens to a bucket that represents the exact limit, and returns how
// many tokens it lacked. As the tokens were admitted at any time since the last report,
// the bucket may hold what flowed in since then, in addition to the burst.
func (pool *tokenPool) overshoot(now, since time.Duration, usedTokens float64) (over float64) {
	l := pool.limit
	pool.auditBucket.fill(now, l.Rate, l.Burst+l.Rate*min(since, leaseTTL).Seconds())
	pool.auditBucket.tokens -= usedTokens
	over = max(0, -pool.auditBucket.tokens-epsilon)
	pool.auditBucket.tokens = max(0, pool.auditBucket.tokens)
	return over
}
