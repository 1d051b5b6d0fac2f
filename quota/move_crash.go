package quota

import "github.com/meshgw/meshgw/quota/peers"

// announceCrashes tells other nodes that the processes of some nodes have ended.
func (e *Engine) announceCrashes(crashed []*peers.Peer) {
	for _, p := range crashed {
		for _, to := range e.peers.CrashReaders() {
			e.outbox.queueHandovers(crashNotice{p.Process}.to(to.ID))
		}
	}
}

// assumeLostCount limits a new pool to the excess that is allowed during a failure, because the former home may
// have given out the whole burst.
func (pool *tokenPool) assumeLostCount() {
	pool.followsFailure = true
	pool.bucket.tokens = min(pool.bucket.tokens, max(1, pool.limit.mostGuessed(1)))
}

// handsOverLostCount reports whether a handover includes the tokens that assumeLostCount has taken. It does not if the
// receiver was only unreachable, and still has the real count. It also does not if the client has left more than a
// fifth of its tokens unused since the failure, because such a client has probably not used them before either.
func (pool *tokenPool) handsOverLostCount(to *peers.Peer) bool {
	hasSurvived := to.IsTheProcessThatFailed()
	spare := pool.bucket.tokens - 2 // a slow limit can collect two tokens between the requests of a greedy client
	return pool.followsFailure && !hasSurvived && 4*spare <= float64(pool.charged)
}
