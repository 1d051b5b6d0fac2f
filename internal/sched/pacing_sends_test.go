package sched_test

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/internal/sched"
)

// bursts lets requests be ready at the same time, and returns in how many bursts they were sent.
func bursts(s *sched.Sends, requests int) int64 {
	var n atomic.Int64
	var isSending atomic.Bool
	var all sync.WaitGroup
	for range requests {
		all.Go(func() {
			isSending.Store(false)
			s.Yield()
			if !isSending.Swap(true) {
				n.Add(1)
			}
		})
	}
	all.Wait()
	return n.Load()
}

func TestRequestsThatAreReadyAreSentInOneBurst(t *testing.T) {
	const requests, goal = 32, 2 // now and then the scheduler prefers a goroutine that has yielded
	useProcessors(t, 1)
	var s sched.Sends
	s.Yield() // also if the node has been idle before
	if got := leastOf(goal, func() int64 { return bursts(&s, requests) }); got > goal {
		t.Errorf("%d requests were sent in %d bursts, want at most %d", requests, got, goal)
	}
}

func TestRequestsThatComeOneByOneRarelyYield(t *testing.T) {
	const requests, goal = 1000, 100
	useProcessors(t, 1)
	turns := workForEver(t)
	var s sched.Sends
	got := leastOf(goal, func() int64 {
		before := turns.Load()
		for range requests {
			s.Yield()
		}
		return turns.Load() - before
	})
	if got > goal {
		t.Errorf("other work had %d turns during %d requests, want at most %d", got, requests, goal)
	}
}

// workForEver starts a goroutine that is ready to run until the test ends, and returns the count of its turns.
func workForEver(t *testing.T) *atomic.Int64 {
	t.Helper()
	var turns atomic.Int64
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	work.Go(func() {
		for ctx := t.Context(); ctx.Err() == nil; runtime.Gosched() {
			turns.Add(1)
		}
	})
	return &turns
}
