package quota

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/quota/peers"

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
	wheel           Wheel[*entry]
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
	// nextShard is the shard that evictIdle checks next.
	nextShard    int
	stats        Stats
	leaving      bool // every report also releases the lease
	spansRegions bool // see membership
}

// New returns an engine that knows no other node.
func New(now time.Duration, cfg Config) *Engine {
	cfg = cfg.withDefaults()
	set := peers.NewSet(peers.Process{ID: peers.ID(cfg.Self), Incarnation: cfg.Incarnation}, cfg.ReclaimAfter)
	e := &Engine{
		self:      set.Self,
		cfg:       cfg,
		epoch:     now,
		table:     newTable(cfg.Shards, cfg.MaxKeys),
		waitQueue: waitQueue{waiting: make(map[Ticket]*waiter)},
		peers:     set,
	}
	e.nextPoll.Store(math.MaxInt64)
	e.outbox.rate = float64(cfg.EgressBudget)
	e.outbox.budget = bucket{tokens: e.outbox.rate / 4}
	e.outbox.flushedAt = -coalesceFor
	e.outbox.openDatagrams = make(map[peers.ID]int)
	e.outbox.grants = make(map[recipient]wire.Grant)
	e.homes = newHomes(set, cfg.MaxKeys, e.table.shortages)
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
	*steps++
	if *steps%256 == 0 {
		e.loopMu.Unlock()
		runtime.Gosched()
		e.loopMu.Lock()
	}
}
