package quota

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// Retire hands over all keys whose home this node is, and announces that it will leave. The node still
// decides on requests, with leases from the other nodes. Call Retire before the node starts to leave the
// mesh, and call Poll afterwards.
func (e *Engine) Retire(now time.Duration) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	e.retire(now - e.epoch)
}

// Leave prepares this node to leave the mesh: it retires the node, and queues the release of all leases.
// The caller must then call Poll and send its output before it leaves.
func (e *Engine) Leave(now time.Duration) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	now -= e.epoch
	e.leaving = true
	for i := range e.table.shards {
		for _, en := range e.table.shards[i].entries() {
			en.mu.Lock()
			if en.isLeased && !en.slots.isInUse() {
				en.reportDue = true
				en.releaseDue = true
				e.outbox.queueReport(en)
			}
			en.mu.Unlock()
		}
	}
	e.retire(now)
	e.outbox.flushedAt = now - coalesceFor
}

// retire hands over all keys, and then announces that this node leaves. The announcement is faster than gossip, so all
// nodes switch to the new homes at almost the same time.
func (e *Engine) retire(now time.Duration) {
	if e.self.HasRetired() {
		return
	}
	e.peers.Retire()
	e.outbox.farewell.MayLackCounts = now < e.homes.members.LastChangeAt+handoverLastRetry
	e.refreshMembership(now)
	e.homes.sortByUse(now, e.move.keys)
	for len(e.move.keys) > 0 {
		e.continueMove(now)
	}
	members := e.membership.Load()
	if e.self.IsLive() {
		return // there is no other node
	}
	e.sendBatch(now, handoverBatch{farewells: idsOf(slices.Concat(members.Live, members.Draining))})
}

func idsOf(nodes []*peers.Peer) (ids []peers.ID) {
	for _, p := range nodes {
		ids = append(ids, p.ID)
	}
	return ids
}

// sortByUse puts those keys first whose loss would allow the largest excess. Handovers leave in this order, within the
// traffic budget, and only up to maxHandovers.
func (hs *homes) sortByUse(now time.Duration, keys []Key) {
	type keyUse struct {
		key Key
		use float64
	}
	all := make([]keyUse, len(keys))
	for i, k := range keys {
		all[i] = keyUse{k, hs.useAtStake(now, k)}
	}
	slices.SortFunc(all, func(a, b keyUse) int { return cmp.Compare(b.use, a.use) })
	for i := range all {
		keys[i] = all[i].key
	}
}

// useAtStake estimates which part of a key's limit would be given out again without a handover.
func (hs *homes) useAtStake(now time.Duration, k Key) float64 {
	pool := hs.tokenPoolAt(now, k)
	_, isUnrecorded := hs.unrecorded[k]
	if pool == nil || (pool.limit.durable() && !isUnrecorded) {
		return 0
	}
	refilled := pool.limit.Rate * (now - pool.bucket.filledAt).Seconds()
	return 1 - (pool.bucket.tokens+refilled)/pool.limit.Burst
}

// receiveLeaving stops using a node as a home.
func (e *Engine) receiveLeaving(now time.Duration, from *peers.Peer, m wire.Leaving) {
	if from.NoteFarewell(now, m.MayLackCounts) {
		e.refreshMembership(now)
	}
}
