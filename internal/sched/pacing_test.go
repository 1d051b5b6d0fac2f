package sched_test

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/sched"
)

func useProcessors(t *testing.T, n int) {
	t.Helper()
	before := runtime.GOMAXPROCS(n)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

// busyPacer returns a Pacer of a node with some processors and many requests in progress, none of which ends.
func busyPacer(t *testing.T, processors int) *sched.Pacer {
	t.Helper()
	useProcessors(t, processors)
	var inProgress atomic.Int64
	inProgress.Store(100_000)
	p := sched.NewPacer(&inProgress)
	if p == nil {
		t.Fatal("there is no Pacer")
	}
	t.Cleanup(p.Close)
	return p
}

// leastOf returns the least result of some tries, since other programs may take the CPU during one.
func leastOf[T int64 | time.Duration](goal T, try func() T) T {
	least := try()
	for i := 0; i < 10 && least > goal; i++ {
		least = min(least, try())
	}
	return least
}

// mostUnread lets requests begin whose responses arrive at once, and returns how many of these were unread at most.
func mostUnread(t *testing.T, p *sched.Pacer, requests int) int64 {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	arrived := make(chan struct{})
	var all sync.WaitGroup
	for range requests {
		all.Go(func() {
			<-arrived
			p.Wait(1)
			_, _ = w.Write([]byte{0})
		})
	}
	synctest.Wait()
	go func() {
		close(arrived)
		all.Wait()
		_ = w.Close()
	}()
	for most, buf := 0, make([]byte, requests); ; {
		n, err := r.Read(buf)
		if err != nil {
			return int64(most)
		}
		most = max(most, n)
	}
}

func TestResponsesAreReadBeforeAllRequestsOfABurstBegin(t *testing.T) {
	const requests, goal = 1000, 128
	// The Pacer stops pacing after a late poll. In virtual time no poll is late, however busy the machine is.
	synctest.Test(t, func(t *testing.T) {
		p := busyPacer(t, 1)
		if got := leastOf(goal, func() int64 { return mostUnread(t, p, requests) }); got > goal {
			t.Errorf("%d of %d responses were unread at one time, want at most %d", got, requests, goal)
		}
	})
}

func TestWorkThatNeverEndsDoesNotHoldBackEachBatch(t *testing.T) {
	const batches, goal = 300, time.Second // a poll for each would take 3 s
	p := busyPacer(t, 1)
	workForEver(t)
	got := leastOf(goal, func() time.Duration {
		began := time.Now()
		var all sync.WaitGroup
		for range batches {
			all.Go(func() { p.Wait(64) })
		}
		all.Wait()
		return time.Since(began)
	})
	if got > goal {
		t.Errorf("the last of %d batches began after %v, want at most %v", batches, got, goal)
	}
}

func TestAllRequestsBeginThoughNoneEnds(t *testing.T) {
	p := busyPacer(t, 4)
	var all sync.WaitGroup
	for client := range 200 {
		all.Go(func() {
			for i := range 200 {
				p.Wait(1 + client*i%150)
			}
		})
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		all.Wait()
	}()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("requests still wait")
	}
}
