package sched

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// This file orders the work of a busy node, so that the node finishes requests before it starts more, and sends
// messages in bursts.
//
// Go's scheduler runs all runnable goroutines before it polls the network again. If hundreds of requests arrive at
// once, all of them are forwarded before the first response is read. Each request then needs its own buffers and
// connection, and its data has left the CPU's caches by the time it continues. A Pacer starts the requests in
// batches, and lets the scheduler poll the network before each batch. It does not limit the number of requests in
// progress, so a slow endpoint does not delay requests to other endpoints.

const (
	batchPerCPU = 32 // requests whose memory fits in the cache of a core
	fewBatches  = 2  // with fewer requests in progress there is nothing to gain

	// A poll that is this late was made by the runtime's monitor, since other work never ends. It polls only every 10 ms.
	latePoll = 8 * time.Millisecond
)

// Pacer decides when requests begin. It is safe for concurrent use. A nil Pacer lets all begin at once.
type Pacer struct {
	size       int64 // requests per batch
	inProgress *atomic.Int64
	polls      *pollWaiter
	left       atomic.Int64 // requests that may begin without a poll; negative while some wait

	mu   sync.Mutex // guards last and its size
	last *batch     // nil = none waits
}

// batch is a number of requests that wait for the same poll. The first one waits for it, the others for begun.
type batch struct {
	size   int64
	begun  chan struct{}
	isLate bool // the batches behind it do not wait for polls of their own
}

// NewPacer returns a Pacer that reads the number of requests in progress from inProgress; nil if the system has no descriptors
// for it.
func NewPacer(inProgress *atomic.Int64) *Pacer {
	polls, err := newPollWaiter()
	if err != nil {
		return nil
	}
	return &Pacer{size: batchPerCPU * int64(runtime.GOMAXPROCS(0)), inProgress: inProgress, polls: polls}
}

// Close frees the descriptors. Nobody may be waiting.
func (p *Pacer) Close() {
	if p != nil {
		p.polls.Close()
	}
}

// Wait returns when so many requests may begin. Those that have to wait begin in the order of their calls.
func (p *Pacer) Wait(requests int) {
	if p == nil || (p.inProgress.Load() < fewBatches*p.size && p.left.Load() >= 0) {
		return
	}
	if p.left.Add(-int64(requests)) < 0 {
		p.queue(int64(requests))
	}
}

// queue waits until the batch that has room for the requests begins.
func (p *Pacer) queue(requests int64) {
	p.mu.Lock()
	before := p.last
	if before != nil && before.size < p.size {
		before.size += requests
		p.mu.Unlock()
		<-before.begun
		return
	}
	b := &batch{size: requests, begun: make(chan struct{})}
	p.last = b
	p.mu.Unlock()
	if before != nil {
		<-before.begun
		b.isLate = before.isLate
	}
	if !b.isLate {
		asked := time.Now()
		p.polls.Wait()
		b.isLate = time.Since(asked) >= latePoll
	}
	p.begin(b)
}

// begin lets the requests of b go on. If nobody waits behind them, new ones may fill the batch.
func (p *Pacer) begin(b *batch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last == b {
		p.last = nil
		p.left.Store(max(0, p.size-b.size))
	}
	close(b.begun)
}
