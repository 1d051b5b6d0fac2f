package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// announceCrashes tells other nodes that the processes of some nodes have ended.
func (e *Engine) announceCrashes(crashed []*peers.Peer) {
	for _, p := range crashed {
		for _, to := range e.peers.CrashReaders() {
			e.outbox.queueHandovers(crashNotice{p.Process}.to(to.ID))
		}
	}
}

// tellOfOwnCrashes tells restarted nodes that their previous processes ended without leaving. They would otherwise
// treat their keys as unused. The notice is repeated, because a node drops it until it knows the sender.
func (e *Engine) tellOfOwnCrashes(now time.Duration, changes *peers.Changes) {
	for _, former := range changes.LostCounts {
		e.sendBatch(now, handoverBatch{all: []pendingHandover{crashNotice{former}.to(former.ID)}})
	}
	for _, id := range changes.Replacements {
		e.outbox.queueHandovers(crashNotice{peers.Process{ID: id}}.to(id))
	}
}

// informRestarted handles nodes that have a new process although they still counted as alive. No key moves, but these
// nodes have lost the holdings and the counts of their keys.
func (e *Engine) informRestarted(now time.Duration, restarted []*peers.Peer) {
	if len(restarted) == 0 {
		return
	}
	members := e.membership.Load()
	if len(e.move.keys) == 0 {
		e.beginMove(members)
	}
	e.reportLostCounts(now, func(k Key) bool { return slices.Contains(restarted, members.homeOf(k)) })
}

// reportLostCounts reports on the idle keys whose counts may be lost, if this node knows that most of their burst is used.
// A home assumes a lost count only for the keys that it hears of soon after the failure: see assumeLostCount.
func (e *Engine) reportLostCounts(now time.Duration, mayBeLost func(Key) bool) {
	for i := range e.table.shards {
		for _, en := range e.table.shards[i].entries() {
			en.mu.Lock()
			isMostlyUsed := en.limit.kind() == rateLimit && !en.limit.Local && en.estimatePool(now) < en.limit.Burst/2
			isIdle := now-en.lastRequest >= idlePeriods*e.cfg.SyncEvery // a busy key is reported anyway
			if isMostlyUsed && isIdle && mayBeLost(en.key) {
				en.reportDue = true
				e.outbox.queueReport(en)
			}
			en.mu.Unlock()
		}
	}
}

// noteOwnCrash notes that the counts of this node's previous process are lost. It ignores late news, which can come
// from a node that was cut off during an orderly restart.
func (hs *homes) noteOwnCrash(now time.Duration) {
	if hs.countsLostUntil == 0 && hs.members.HasJustJoined(now) {
		hs.countsLostUntil = now + settleTime
		for _, pool := range hs.byKey {
			hs.limitAfterOwnCrash(now, pool)
		}
	}
}

// limitAfterOwnCrash leaves a pool no more tokens than it would have at another node that had taken it over after the
// crash. It waits until the pool has learned, so that a handover is not charged in addition.
func (hs *homes) limitAfterOwnCrash(now time.Duration, pool *keyPool) {
	if now < hs.countsLostUntil && pool.limit.kind() == rateLimit && pool.phaseAt(now) != learning {
		pool.assumeLostCount()
	}
}

// assumeLostCount limits a new pool to the excess that is allowed during a failure, because the former home may
// have given out the whole burst.
func (pool *keyPool) assumeLostCount() {
	pool.followsFailure = true
	pool.bucket.tokens = min(pool.bucket.tokens, max(1, pool.limit.mostGuessed(1)))
}

// handsOverLostCount reports whether a handover includes the tokens that assumeLostCount has taken. It does not if the
// receiver was only unreachable, and still has the real count. It also does not if the client has left more than a
// fifth of its tokens unused since the failure, because such a client has probably not used them before either.
func (pool *keyPool) handsOverLostCount(to *peers.Peer) bool {
	hasSurvived := to.IsTheProcessThatFailed()
	spare := pool.bucket.tokens - 2 // a slow limit can collect two tokens between the requests of a greedy client
	return pool.followsFailure && !hasSurvived && 4*spare <= float64(pool.charged)
}
