package kafka

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// A committed offset says that all earlier records are done, too. Whatever follows a stuck event is therefore repeated
// after a restart, and these constants bound how much that is for each partition.
const (
	// farAhead is the number of uncommitted records at which delivery slows down to trickleStep records per tick. It does
	// not stop, because only further events can show that the stuck event fails while the service works.
	farAhead    = 1000
	trickleStep = 16
	// trickled is the number of further records after which delivery stops.
	trickled = 400
)

// readAhead counts what all subscriptions of a replica hold in memory.
type readAhead struct{ partitions, bytes atomic.Int64 }

// window holds a topic's events from when they are fetched until their offsets are committed. Each partition has its own
// allowance of bytes and of concurrent deliveries, so a slow partition holds up no other.
type window struct {
	subscription *broker.Subscription
	memory       *readAhead
	wanted       func(*partition) // called with the lock held when a partition has room for more events
	workers      sync.WaitGroup

	mu         sync.Mutex
	partitions map[int32]*partition
	running    int64 // the sum for all partitions
	closed     bool
}

// partition is guarded by the window's lock.
type partition struct {
	number int32
	ctx    context.Context //nolint:containedctx // it ends when the partition goes to another replica
	cancel context.CancelFunc

	next     kgo.EpochOffset // where the next fetch begins
	fresh    bool            // the group has no offset, so the partition is read from its oldest record
	fetching bool
	caughtUp bool      // the last fetch reached the end of the partition
	due      time.Time // the earliest time for a fetch that does not wait for new records
	served   time.Time // when a fetch last brought records

	queue   []*entry            // fetched, and not yet handed out
	open    []*entry            // handed out, from the first that is not done
	keys    map[string][]*entry // the keys that have a worker, each with the events that wait for it
	bytes   int64               // of all events that are not done
	running int64               // workers
	trickle int                 // how far open may exceed the window's far

	done      kgo.EpochOffset // all earlier records are done
	committed kgo.EpochOffset

	leaving  bool // the group has revoked the partition, but it may still have requests under way
	claimed  bool // the group was asked to withhold the leaving partition from its next owner
	returned bool // the group has assigned the leaving partition to this replica again
}

// entry is an event, or only a step of the offset past something that is not delivered.
type entry struct {
	event *event.Event // nil once the entry is done
	size  int64
	next  kgo.EpochOffset
}

// noOffset is the position of a group that has not read a partition yet.
var noOffset = kgo.EpochOffset{Epoch: -1, Offset: -1}

// assign begins to read a partition at the given position.
func (w *window) assign(ctx context.Context, number int32, at kgo.EpochOffset) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p, ok := w.partitions[number]; ok {
		p.returned = p.leaving
		return
	}
	w.begin(ctx, number, at)
}

// begin requires w.mu.
func (w *window) begin(ctx context.Context, number int32, at kgo.EpochOffset) {
	if w.closed {
		return
	}
	p := &partition{number: number, next: at, done: at, committed: at, keys: map[string][]*entry{}}
	if at.Offset < 0 {
		p.fresh = true
		p.next = kgo.EpochOffset{Epoch: -1}
	}
	p.ctx, p.cancel = context.WithCancel(ctx)
	w.partitions[number] = p
	w.memory.partitions.Add(1)
	w.wanted(p)
}

// room returns how many more bytes a partition may take. It requires w.mu.
func (w *window) room(p *partition) int64 {
	return allowance(readAheadBytes, w.memory.partitions.Load(), p.bytes, w.memory.bytes.Load()) - p.bytes
}

// hungry reports whether a partition should be fetched, which it is once half of its allowance is free. It requires w.mu.
func (w *window) hungry(p *partition) bool {
	return !p.leaving && !p.fetching && w.room(p) >= p.bytes
}

// add appends fetched entries to a partition. It requires w.mu.
func (w *window) add(p *partition, entries []*entry) {
	if p.leaving || len(entries) == 0 {
		return
	}
	var size int64
	for _, e := range entries {
		size += e.size
	}
	p.bytes += size
	w.memory.bytes.Add(size)
	p.queue = append(p.queue, entries...)
	p.next = entries[len(entries)-1].next
	p.fresh = false
	w.dispatch(p)
}

// dispatch hands out as many of a partition's events as its allowance permits. It requires w.mu.
func (w *window) dispatch(p *partition) {
	for p.advance(); len(p.queue) > 0 && len(p.open) < w.far()+p.trickle && p.ctx.Err() == nil; p.advance() {
		if e := p.queue[0]; e.event != nil && !w.start(p, e) {
			return
		}
		p.open = append(p.open, shift(&p.queue))
	}
}

// advance moves the position for the next commit past what is done without a gap.
func (p *partition) advance() {
	for len(p.open) > 0 && p.open[0].event == nil {
		p.done = shift(&p.open).next
	}
}

// start gives an event to the worker for its key, and reports whether that was possible. It requires w.mu.
func (w *window) start(p *partition, e *entry) bool {
	key := e.event.Key
	if waiting, ok := p.keys[key]; ok {
		p.keys[key] = append(waiting, e)
		return true
	}
	if p.running >= allowance(int64(w.subscription.Held), int64(len(w.partitions)), p.running, w.running) {
		return false
	}
	if key != "" {
		p.keys[key] = nil
	}
	p.running++
	w.running++
	w.workers.Go(func() {
		for next := e; next != nil; {
			next = w.finish(p, next, w.subscription.Deliver(p.ctx, next.event) == nil)
		}
	})
	return true
}

// finish records the end of a delivery, and returns the worker's next event, if any. An event that was not delivered goes
// to the partition's next owner.
func (w *window) finish(p *partition, e *entry, delivered bool) (next *entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := e.event.Key
	if delivered {
		e.event = nil
	}
	if delivered && !p.leaving {
		p.bytes -= e.size
		w.memory.bytes.Add(-e.size)
	}
	if waiting := p.keys[key]; len(waiting) > 0 && p.ctx.Err() == nil {
		next = shift(&waiting)
		p.keys[key] = waiting
	} else {
		delete(p.keys, key)
		p.running--
		w.running--
	}
	w.dispatch(p)
	if w.hungry(p) {
		w.wanted(p)
	}
	return next
}

// tick lets partitions that are far ahead hand out a few more events, and lets all use what others no longer borrow.
func (w *window) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.partitions {
		p.trickle = 0
		if beyond := len(p.open) - w.far(); beyond >= 0 {
			p.trickle = min(beyond+trickleStep, trickled)
		}
		w.dispatch(p)
		if w.hungry(p) {
			w.wanted(p)
		}
	}
}

func (w *window) far() int { return max(farAhead, w.subscription.Held) }

// revoke stops the deliveries of the given partitions. Requests that are under way continue.
func (w *window) revoke(numbers []int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range numbers {
		if p, ok := w.partitions[n]; ok {
			w.stop(p)
		}
	}
}

// stop requires w.mu.
func (w *window) stop(p *partition) {
	p.returned = false
	if p.leaving {
		return
	}
	p.leaving = true
	p.cancel()
	p.queue = nil
	w.memory.bytes.Add(-p.bytes)
	w.memory.partitions.Add(-1)
}

// close stops all partitions, and ignores later assignments.
func (w *window) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	for _, p := range w.partitions {
		w.stop(p)
	}
}

// numbers returns the numbers of all partitions.
func (w *window) numbers() []int32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.partitions))
}

// forget drops all partitions without a commit. Their workers must have ended.
func (w *window) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.partitions)
}

// draining reports whether a revoked partition has requests under way.
func (w *window) draining() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.partitions {
		if p.leaving && p.running > 0 {
			return true
		}
	}
	return false
}

// claim returns the revoked partitions that must not go to another replica yet.
func (w *window) claim() []int32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var numbers []int32
	for _, p := range w.partitions {
		if p.leaving {
			p.claimed = true
			numbers = append(numbers, p.number)
		}
	}
	return numbers
}

// progress returns the offsets to commit, and the revoked partitions for which that commit is the last.
func (w *window) progress() (offsets map[int32]kgo.EpochOffset, drained []*partition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	offsets = map[int32]kgo.EpochOffset{}
	for _, p := range w.partitions {
		if p.done != p.committed {
			offsets[p.number] = p.done
		}
		if p.leaving && p.running == 0 {
			drained = append(drained, p)
		}
	}
	return offsets, drained
}

// settle notes the committed offsets and releases the drained partitions. It reports whether the group is withholding
// one of these partitions from its next owner.
func (w *window) settle(
	ctx context.Context,
	committed map[int32]kgo.EpochOffset,
	drained []*partition,
) (withheld bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n, at := range committed {
		w.partitions[n].committed = at
	}
	for _, p := range drained {
		delete(w.partitions, p.number)
		if p.returned {
			w.begin(ctx, p.number, p.done)
		} else if p.claimed {
			withheld = true
		}
	}
	return withheld
}

// shift removes the first entry of a list, and leaves no reference to it behind.
func shift(list *[]*entry) *entry {
	first := (*list)[0]
	(*list)[0] = nil
	*list = (*list)[1:]
	return first
}
