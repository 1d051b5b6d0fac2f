package quota

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/quota/internal/peers"
	"github.com/meshgw/meshgw/quota/wheel"
	"github.com/meshgw/meshgw/quota/wire"
)

// Engine enforces the limits of one node. It holds the node's leases, and the pools of
// the keys whose home the node is. All methods may be called concurrently. Every now
// must be from the same monotonic clock; its zero does not matter.
type Engine struct {
	self       *peers.Peer
	cfg        Config
	epoch      time.Duration // when the engine was created; inside the package time counts from there
	membership atomic.Pointer[membership]
	table      *table
	nextPoll   atomic.Int64 // when Poll wants to be called again; math.MaxInt64 while it runs

	waitMu    sync.Mutex // guards waitQueue; locked after all others
	waitQueue waitQueue

	loopMu          sync.Mutex // guards the fields below, which only calls and the requests of startFromRecords use
	peers           *peers.Set // requests read its RoundTrips without the lock
	homes           homes
	wheel           wheel.Wheel[*entry]
	outbox          outbox
	move            move
	handoverRetries []handoverBatch // by time
	early           []earlyDatagram
	heldCalls       []heldCall
	lateCalls       []lateCall                // the oldest first
	backlogUntil    time.Duration             // see ExcusePause
	movesUntil      time.Duration             // another node has said that counts are moving at least until then
	handedOver      map[Key][]pendingHandover // the handovers in handoverRetries
	ownReports      []ownReport
	lingering       []lingering    // by time
	visiting        []*entry       // reused by visitWoken and visitDue
	messages        []wire.Message // reused by Receive
	evictedAt       time.Duration  // when evictIdle last ran
	nextShard       int            // that evictIdle checks
	stats           Stats
	leaving         bool // every report also releases the lease
}

// ownReport is a report for a key whose home is this node itself. If the limit's rate is
// very low, the answer is delayed: otherwise this node would get every scarce token first.
type ownReport struct {
	dueAt  time.Duration
	entry  *entry
	report wire.Report
}

// Stats counts events since the engine was created.
type Stats struct {
	Malformed    uint64 // datagrams, and messages in them, that were dropped as invalid
	Strangers    uint64 // datagrams from nodes that are not members
	Stale        uint64 // datagrams from an earlier incarnation of a member
	Ahead        uint64 // datagrams from a later incarnation than the membership has
	UnknownLimit uint64 // reports on limits that are not configured here
	Homes        int    // keys whose home this node is, now
	Keys         int    // keys in use at this node, now

	Beyond map[string]float64 // by limit: tokens admitted beyond rate and burst, for keys whose home this node is
	Ages   Ages               // time between two reports of a node, for keys whose home this node is
}

// New returns an engine that knows no other node.
func New(now time.Duration, cfg Config) *Engine {
	cfg = cfg.withDefaults()
	set := peers.NewSet(peers.Process{ID: peers.ID(cfg.Self), Incarnation: cfg.Incarnation}, cfg.ReclaimAfter)
	e := &Engine{
		self: set.Self, cfg: cfg, epoch: now, table: newTable(cfg.Shards, cfg.MaxKeys),
		waitQueue: waitQueue{waiting: make(map[Ticket]*waiter)}, peers: set,
	}
	e.nextPoll.Store(math.MaxInt64)
	e.outbox.rate = float64(cfg.EgressBudget)
	e.outbox.budget = bucket{tokens: e.outbox.rate / 4}
	e.outbox.flushedAt = -coalesceFor
	e.outbox.openDatagrams = make(map[peers.ID]int)
	e.outbox.grants = make(map[recipient]wire.Grant)
	e.homes = newHomes(set, cfg.MaxKeys)
	none := membership{period: cfg.SyncEvery}
	e.setMembership(none.next(0, set.Refresh(0)))
	return e
}

// Configure replaces the limits for which this node can be the home. Usage of a limit
// that changed is kept.
func (e *Engine) Configure(now time.Duration, limits []*Limit) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	e.holdShares(now-e.epoch, limits)
	if !e.homes.configure(limits) {
		return
	}
	steps := 0
	for k, pool := range e.homes.byKey {
		e.letOthersIn(&steps)
		if e.homes.byKey[k] == pool {
			e.homes.adapt(now-e.epoch, k, pool)
		}
	}
}

// letOthersIn is called in each step of a loop over all keys or records, which is allowed while
// they change. Requests that wait for their home need Poll, and so loopMu, soon.
func (e *Engine) letOthersIn(steps *int) {
	if *steps++; *steps%256 == 0 {
		e.loopMu.Unlock()
		runtime.Gosched()
		e.loopMu.Lock()
	}
}

// SetMembers replaces the membership with all known nodes: alive, suspect, failed or left.
// This node always counts as a member.
func (e *Engine) SetMembers(now time.Duration, members []Member) {
	all := make([]peers.Member, len(members))
	for i, m := range members {
		process := peers.Process{ID: peers.ID(m.ID), Incarnation: m.Incarnation}
		all[i] = peers.Member{Process: process, State: peers.State(m.State), Refused: m.Refused, RTT: m.RTT}
	}
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	now -= e.epoch
	changes := e.peers.Update(now, all)
	e.tellOfOwnCrashes(now, &changes)
	e.refreshMembership(now)
	e.informRestarted(now, changes.Restarted)
	e.announceCrashes(changes.Crashed)
	e.receiveEarly(now)
}

// Silent returns the nodes that stopped to report or to answer without leaving, and were not heard of since. If the
// address of one refuses connections, its process has ended: then the caller does not have to wait for the membership, and
// sets Failed and Refused. The other nodes are then told, and return that node as silent too.
func (e *Engine) Silent() (all []NodeID) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	for _, id := range e.peers.Silent() {
		all = append(all, NodeID(id))
	}
	return all
}

// refreshMembership recomputes the membership. The keys that have another home now are handed over
// by the next calls of Poll.
func (e *Engine) refreshMembership(now time.Duration) {
	last := e.membership.Load()
	members := last.next(now, e.peers.Refresh(now))
	e.setMembership(members)
	if !slices.Equal(members.Live, last.Live) {
		e.beginMove(last)
		e.redirectWaiters(last, members)
		if members.LastFailureAt == now {
			e.reportLostCounts(now, func(k Key) bool { return last.homeOf(k) != members.homeOf(k) })
		}
	}
	if members.Retired && last.Retired { // a node that has just joined has missed the farewell
		e.sendBatch(now, handoverBatch{farewells: idsOf(peers.Differences(members.Live, last.Live))})
	}
}

func (e *Engine) setMembership(members *membership) {
	e.membership.Store(members)
	e.homes.members = members
}

// Cancel denies a waiting request whose client has gone. What was charged for it is
// refunded.
func (e *Engine) Cancel(t Ticket) {
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	if w := e.waitQueue.waiting[t]; w != nil && !w.isAbandoned {
		w.isCanceled = true
		e.waitQueue.resolve(w, Decision{Verdict: Deny, Limit: w.asks[0].Limit})
	}
}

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
				en.reportDue, en.releaseDue = true, true
				e.outbox.queueReport(en)
			}
			en.mu.Unlock()
		}
	}
	e.retire(now)
	e.outbox.flushedAt = now - coalesceFor
}

// Stats returns the current counts.
func (e *Engine) Stats() Stats {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	s := e.stats
	s.UnknownLimit, s.Homes = e.homes.unknownLimits, len(e.homes.byKey)
	s.Ages, s.Beyond = e.homes.audit.ages, map[string]float64{}
	for id, l := range e.homes.limits {
		if l.Slots == 0 && !l.Local {
			s.Beyond[l.Name] += e.homes.audit.overshoot[id] // a trial may have another limit of this name
		}
	}
	for i := range e.table.shards {
		sh := &e.table.shards[i]
		sh.mu.Lock()
		s.Keys += sh.keys.count
		sh.mu.Unlock()
	}
	return s
}
