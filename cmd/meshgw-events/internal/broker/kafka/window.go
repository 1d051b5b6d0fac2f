package kafka

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/internal/loop"
)

// A committed offset says that all earlier records are done, too. Whatever follows a stuck event is therefore repeated
// after a restart, and these constants bound how much that is for each partition.
const (
	// farAhead is the number of uncommitted records at which reading slows down to one poll per tick. It does not stop,
	// because only further events can show that the stuck event fails while the service works.
	farAhead = 1000
	// trickled is the number of further records after which reading stops.
	trickled = 400
	// pollSize is the most records that one poll returns.
	pollSize = 16
)

// window tracks the records that were read and are not committed yet, and bounds their number.
type window struct {
	client *kgo.Client
	topic  string
	limit  int           // the limit for held
	freed  chan struct{} // wakes the goroutine that waits in room

	mu         sync.Mutex
	partitions map[int32]*partition // the partitions that the group has assigned to this replica
	held       int                  // records that are not done
	hogged     bool                 // one stuck partition has most of them, so the limit is doubled for the others
}

type partition struct {
	number  int32
	ctx     context.Context //nolint:containedctx // it ends when the partition goes to another replica
	cancel  context.CancelFunc
	running sync.WaitGroup // deliveries

	// Guarded by the window's lock.
	open   []*pending // in the order of the partition
	held   int        // how many of open are not done
	moved  bool       // the first of open has changed since the last tick
	paused bool
}

// pending is the position of a record. It does not refer to the record, whose memory is freed once it is delivered.
type pending struct {
	partition *partition
	next      kgo.EpochOffset
	done      bool
}

func newWindow(topic string, limit int) *window {
	return &window{topic: topic, limit: limit, freed: make(chan struct{}, 1), partitions: map[int32]*partition{}}
}

// room waits until records may be read, and returns how many. It returns 0 once ctx has ended.
func (w *window) room(ctx context.Context) int {
	for ctx.Err() == nil {
		w.mu.Lock()
		free := w.limit - w.held
		if w.hogged {
			free += w.limit
		}
		w.mu.Unlock()
		if free > 0 {
			return min(free, pollSize)
		}
		select {
		case <-w.freed:
		case <-ctx.Done():
		}
	}
	return 0
}

// add takes a record into the window. The caller must pass the result to deliver.
func (w *window) add(ctx context.Context, r *kgo.Record) *pending {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, ok := w.partitions[r.Partition]
	if !ok {
		p = &partition{number: r.Partition}
		p.ctx, p.cancel = context.WithCancel(ctx)
		w.partitions[r.Partition] = p
	}
	e := &pending{partition: p, next: kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}}
	p.moved = p.moved || len(p.open) == 0
	p.open = append(p.open, e)
	p.held++
	w.held++
	if len(p.open) >= w.far() {
		w.pause(p, true)
	}
	return e
}

// deliver calls do, unless the partition has gone. If do succeeds, it marks for commit what is done without a gap.
func (w *window) deliver(e *pending, do func(context.Context) error) {
	p := e.partition
	done := false
	if w.begin(p) {
		defer p.running.Done()
		done = do(p.ctx) == nil // otherwise the record goes to the partition's next owner
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	e.done = done
	p.held--
	w.held--
	loop.Wake(w.freed)
	var last *pending
	for len(p.open) > 0 && p.open[0].done {
		last = p.open[0]
		p.open = p.open[1:]
	}
	if last == nil {
		return
	}
	w.client.MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset{w.topic: {p.number: last.next}})
	p.moved = true
	if len(p.open) < w.far() {
		w.pause(p, false)
	}
}

func (w *window) begin(p *partition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.ctx.Err() != nil {
		return false
	}
	p.running.Add(1)
	return true
}

// tick lets partitions that are far ahead read one more poll, and keeps a stuck partition from starving the others.
func (w *window) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hogged = false
	for _, p := range w.partitions {
		hog := !p.moved && p.held >= w.limit*3/4
		w.pause(p, hog || len(p.open) >= w.far()+trickled)
		w.hogged = w.hogged || hog
		p.moved = false
	}
	loop.Wake(w.freed)
}

// drop returns once nothing of the given partitions is delivered any more.
func (w *window) drop(lost []int32) {
	var dropped []*partition
	w.mu.Lock()
	for _, n := range lost {
		if p, ok := w.partitions[n]; ok {
			p.cancel()        // first for all: retries end, and other replicas can take over sooner
			w.pause(p, false) // the client would remember the pause when the partition comes back
			dropped = append(dropped, p)
			delete(w.partitions, n)
		}
	}
	w.mu.Unlock()
	for _, p := range dropped {
		p.running.Wait()
	}
}

func (w *window) far() int { return max(farAhead, w.limit) }

// pause stops or resumes fetching a partition. It requires w.mu.
func (w *window) pause(p *partition, paused bool) {
	if p.paused == paused {
		return
	}
	which := map[string][]int32{w.topic: {p.number}}
	p.paused = paused
	if paused {
		w.client.PauseFetchPartitions(which)
	} else {
		w.client.ResumeFetchPartitions(which)
	}
}
