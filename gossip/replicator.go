package gossip

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/memberlist"

	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/gossip/wire"

	"golang.org/x/time/rate"
)

// replicator keeps the States of this node in sync with their replicas on other nodes. It
// pushes changes (this file), and finds and repairs replicas that missed some (sync.go).
type replicator struct {
	*localNode
	members        *membership
	send           func(peer memberlist.Address, msg []byte)                            // sends a packet, which may be lost
	dial           func(ctx context.Context, addr, name string) (*stream.Stream, error) // opens a stream to a node
	onListMismatch func(addr string)                                                    // called if a peer has another member list

	replicas map[string]*replica
	stopped  chan struct{} // closed when the context of run ends
	// rejectLogLimit limits the log lines about rejected data, which a hostile peer can send without end.
	rejectLogLimit *rate.Limiter
}

func newReplicator(
	local *localNode,
	members *membership,
	dial func(ctx context.Context, addr, name string) (*stream.Stream, error),
) *replicator {
	return &replicator{
		localNode:      local,
		members:        members,
		send:           members.sendPacket,
		dial:           dial,
		onListMismatch: func(string) {},
		replicas:       map[string]*replica{},
		stopped:        make(chan struct{}),
		rejectLogLimit: rate.NewLimiter(2, 2),
	}
}

// A replica is this node's replica of one State. It has two queues: messages to merge wait
// in inbox, and peers whose replica differs wait in outOfSync. Each queue has its own
// goroutine, so that a slow merge or a slow peer delays nothing else. A full queue drops new
// entries and counts them; anti-entropy repairs what was lost.
type replica struct {
	name        string
	state       State
	inbox       chan *wire.Message
	outOfSync   chan *wire.Message
	wake        chan struct{}
	serving     chan struct{} // has an element for each call of a peer that is being served
	broadcasts  broadcastQueue
	pushLimit   *rate.Limiter // keeps direct pushes from delaying probes; each state has its own, so that load reports do not delay routes
	pushPending atomic.Bool   // push changes to peers now, not only with the next gossip round
	madeHere    atomic.Bool   // a change was made on this node, so no other node is pushing it yet
	synced      chan struct{} // closed after the first comparison with a peer's replica
	syncOnce    sync.Once
	mismatch    mismatch
	repairBytes atomic.Uint64 // see Stats.RepairBytes

	// sending keeps a gossip round from taking the changes of a push in progress. They would only be queued, and a busy
	// queue drops them.
	sending sync.Mutex

	longExchange chan struct{} // has an element while an exchange of several parts is running
	fetchedParts atomic.Int32  // the parts that unfinished calls of pullFrom have merged
}

func newReplica(name string, state State, members *membership) *replica {
	r := &replica{
		name:      name,
		state:     state,
		inbox:     make(chan *wire.Message, 512),
		outOfSync: make(chan *wire.Message, 16),
		wake:      make(chan struct{}, 1),
		synced:    make(chan struct{}),
		pushLimit: rate.NewLimiter(250, 250),
	}
	r.serving = make(chan struct{}, maxServing)
	r.longExchange = make(chan struct{}, 1)
	r.broadcasts.RetransmitMult = 4
	r.broadcasts.NumNodes = func() int { return len(members.peers()) + 1 }
	return r
}

// markSynced records that this replica was in sync with a peer's.
func (r *replica) markSynced() { r.syncOnce.Do(func() { close(r.synced) }) }

func (r *replica) hash() wire.StateHash {
	sum := xxhash.Sum64(r.state.Digest())
	if extended, ok := r.state.(ExtendedState); ok {
		return wire.StateHash{State: r.name, Sum: xxhash.Sum64(extended.BaseDigest()), Extended: sum}
	}
	return wire.StateHash{State: r.name, Sum: sum}
}

func (r *replica) pushSoon() {
	r.pushPending.Store(true)
	offer(r.wake, struct{}{})
}

// run merges, pushes and repairs until ctx ends.
func (rep *replicator) run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, r := range rep.replicas {
		wg.Go(func() { rep.mergeLoop(ctx, r) })
		wg.Go(func() { rep.syncLoop(ctx, r) })
	}
	wg.Go(func() { rep.antiEntropyLoop(ctx) })
	<-ctx.Done()
	close(rep.stopped)
	wg.Wait()
}

// push sends the changes that were made here directly to other nodes, without waiting for a
// gossip round.
func (rep *replicator) push(state string) {
	r := rep.replicas[state]
	r.madeHere.Store(true)
	r.pushSoon()
}

// mergeLoop merges incoming messages and pushes changes until ctx ends.
func (rep *replicator) mergeLoop(ctx context.Context, r *replica) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case msg := <-r.inbox:
			rep.mergeMessage(r, *msg)
			for range len(r.inbox) { // merge a whole burst before changes are sent
				rep.mergeMessage(r, *<-r.inbox)
			}
		}
		if r.pushPending.Load() {
			r.sending.Lock()
			rep.sendChanges(r)
			r.sending.Unlock()
		}
	}
}

func (rep *replicator) mergeMessage(r *replica, msg wire.Message) {
	if msg.Forward { // set before the merge: a gossip round could otherwise take the change, and it would not be pushed
		r.pushPending.Store(true)
	}
	if rep.merge(r, msg.Data) == nil {
		rep.stats.merged.Add(1)
	}
}

// merge applies data from a peer. Rejected data is counted, and logged at a limited rate: a
// hostile or newer peer can send it without end.
func (rep *replicator) merge(r *replica, data []byte) error {
	err := r.state.Merge(data)
	if err == nil {
		return nil
	}
	rep.stats.reject(r.name, reasonOf(err))
	if rep.rejectLogLimit.Allow() {
		rep.log.Warn().
			Err(err).
			Str("state", r.name).
			Msg("rejected a gossip message; check that all nodes run compatible versions")
	}
	part, ok := errors.AsType[interface {
		error
		Partial() bool
	}](err)
	if ok && part.Partial() {
		return nil // the valid entries were merged
	}
	return err
}

// reasonOf returns the kind of an error as a label for metrics.
func reasonOf(err error) string {
	if kind, ok := errors.AsType[interface {
		error
		Kind() string
	}](err); ok {
		return kind.Kind()
	}
	return "malformed"
}

// maxChangesSize is the space for changes in a packet of 1,400 bytes, after headers and
// encryption.
const maxChangesSize = 1250

// sendChanges sends the unsent changes of r. If a push is pending, some peers get them
// directly. All changes also go into the broadcast queue, which memberlist's gossip rounds
// send to the rest. The caller holds r.sending.
func (rep *replicator) sendChanges(r *replica) {
	fanout, forward := rep.fanout(r)
	for {
		if fanout == 0 && r.pushPending.Load() {
			fanout, forward = rep.fanout(r)
		}
		data, oversized := r.state.Changes(maxChangesSize)
		if oversized { // the change does not fit: announce the new hash, and peers fetch it
			announcement := wire.Message{Forward: forward, Sender: rep.Addr(), Hashes: []wire.StateHash{r.hash()}}
			rep.sendToPeers(r, announcement, fanout)
		}
		if data != nil {
			rep.sendToPeers(r, wire.Message{Forward: forward, State: r.name, Data: data}, fanout)
		} else if !oversized {
			return
		}
	}
}

// sendToPeers queues msg for the gossip rounds and pushes it to fanout random peers.
func (rep *replicator) sendToPeers(r *replica, msg wire.Message, fanout int) {
	msg.Mesh = rep.cfg.Record.Claim().WithoutMerges()
	encoded := msg.Encode()
	r.broadcasts.enqueue(encoded)
	if fanout == 0 {
		return
	}
	for _, peer := range rep.members.randomPeers(fanout) {
		if !r.pushLimit.Allow() {
			rep.stats.pushesHeld.Add(1)
			return
		}
		rep.send(peer, encoded)
	}
}

// smallMesh is the largest number of peers to which a change is pushed. In a larger
// mesh a few random peers get it and forward it.
const smallMesh = 16

// fanout returns to how many peers the changes of r are pushed, and whether they forward
// them. In a small mesh the node that made a change sends it to all, and no node forwards
// it: that takes a tenth of the packets and does not depend on chance. In a larger mesh each
// node sends it to k random peers. Then a share of 1 - e^-k of all nodes, 98 % with k = 4,
// has it before the first gossip round.
func (rep *replicator) fanout(r *replica) (peers int, forward bool) {
	all := len(rep.members.peers())
	madeHere := r.madeHere.Swap(false)
	switch {
	case !r.pushPending.Swap(false):
		return 0, false
	case madeHere && all <= smallMesh:
		return all, false
	case all <= 100:
		return 4, true
	default:
		return 5, true
	}
}

// receive queues a peer's message for its replica, and compares its hashes with ours. It
// does not block.
func (rep *replicator) receive(msg wire.Message) {
	if msg.Data != nil && msg.Service == "" {
		r, ok := rep.replicas[msg.State]
		if !ok {
			rep.stats.reject("frame", "unknown_state")
			return
		}
		rep.tryEnqueue(r.inbox, msg)
	}
	rep.compareHashes(msg)
}

func (rep *replicator) tryEnqueue(queue chan *wire.Message, msg wire.Message) {
	if !offer(queue, &msg) {
		rep.stats.dropped.Add(1)
	}
}

// nextBroadcasts returns the messages for the next packet of a gossip round. Short queues come first: else an edit of the
// routes would wait for the reports of all nodes that have just started.
func (rep *replicator) nextBroadcasts(overhead, limit int) (all [][]byte) {
	var waiting []*broadcastQueue
	for _, r := range rep.replicas {
		if r.sending.TryLock() {
			rep.sendChanges(r)
			r.sending.Unlock()
		}
		if r.broadcasts.NumQueued() > 0 {
			waiting = append(waiting, &r.broadcasts)
		}
	}
	slices.SortFunc(waiting, func(a, b *broadcastQueue) int { return a.NumQueued() - b.NumQueued() })
	for _, q := range waiting {
		for _, msg := range q.GetBroadcasts(overhead, limit) {
			all = append(all, msg)
			limit = limit - len(msg) - overhead
		}
	}
	return all
}

// broadcastQueue has the messages of one State for memberlist's gossip rounds.
type broadcastQueue struct {
	memberlist.TransmitLimitedQueue
}

// maxBroadcasts limits the queue. Dropped messages are found again by anti-entropy.
const maxBroadcasts = 1024

func (q *broadcastQueue) enqueue(msg []byte) {
	q.QueueBroadcast(broadcast(msg))
	if q.NumQueued() > maxBroadcasts {
		q.Prune(maxBroadcasts)
	}
}

// broadcast is one queued message. It never replaces an older one: merging both does no
// harm.
type broadcast []byte

// Invalidates implements memberlist.Broadcast.
func (broadcast) Invalidates(memberlist.Broadcast) bool { return false }

// Message implements memberlist.Broadcast.
func (b broadcast) Message() []byte { return b }

// Finished implements memberlist.Broadcast.
func (broadcast) Finished() {}

// UniqueBroadcast implements memberlist.UniqueBroadcast.
func (broadcast) UniqueBroadcast() {}

// jitter returns a random duration around d, so that nodes do not act at the same moment.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d) }
