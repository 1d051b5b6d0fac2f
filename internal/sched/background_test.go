package sched_test

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/sched"
	"github.com/meshgw/meshgw/internal/sched/yield"
)

// enable gives the test a process with one processor, and returns what disables yielding before the test ends.
func enable(t *testing.T) (disable func()) {
	t.Helper()
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	disable = sync.OnceFunc(sched.EnableYielding())
	t.Cleanup(disable)
	return disable
}

func compute(d time.Duration) {
	for begun := time.Now(); time.Since(begun) < d; {
	}
}

// pipe returns a pipe whose reader calls read for each byte, as a goroutine does that waits for a socket.
func pipe(t *testing.T, read func(again *os.File)) (w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var reader sync.WaitGroup
	reader.Go(func() {
		for b := make([]byte, 1); ; read(w) {
			if _, err := r.Read(b); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		r.Close()
		reader.Wait()
		w.Close()
	})
	return w
}

// Other programs may take the CPU at any time, so the tests look at medians.
func median(all []int) int {
	slices.Sort(all)
	return all[len(all)/2]
}

func TestRequestsWaitForAboutOneStep(t *testing.T) {
	for name, workers := range map[string]int{"one worker": 1, "several workers": 4} {
		t.Run(name, func(t *testing.T) {
			enable(t)
			var steps, sentAt atomic.Int64 // sentAt is 0 while no request waits
			waited := make(chan int, 1000)
			requests := pipe(t, func(*os.File) { waited <- int(steps.Load() - sentAt.Swap(0)) })
			var work sync.WaitGroup
			for range workers {
				work.Go(func() {
					for range cap(waited) / workers {
						if sentAt.CompareAndSwap(0, steps.Add(1)) {
							_, _ = requests.Write([]byte{0})
						}
						compute(200 * time.Microsecond) // without a yield a request waits for 50 of them
						yield.ToRequests()
					}
				})
			}
			work.Wait()
			var all []int
			for range len(waited) {
				all = append(all, <-waited)
			}
			if got := median(all); got > workers/2 {
				t.Errorf("requests waited for %d more steps, want at most %d", got, workers/2)
			}
		})
	}
}

func TestWorkGoesOnWhileRequestsNeverEnd(t *testing.T) {
	enable(t)
	const round, step = 2 * time.Millisecond, 50 * time.Microsecond
	var rounds atomic.Int64
	_, _ = pipe(t, func(again *os.File) {
		rounds.Add(1)
		_, _ = again.Write([]byte{0})
		compute(round)
	}).Write([]byte{0})
	var steps []int // between two waits
	for last := int64(-1); len(steps) < 15; steps[len(steps)-1]++ {
		compute(step)
		yield.ToRequests()
		if rounds.Load() != last {
			last, steps = rounds.Load(), append(steps, 0)
		}
	}
	if got, want := median(steps), int(round/step/4); got < want {
		t.Errorf("%d steps after a wait, want at least %d", got, want)
	}
}

func TestNobodyWaitsOnceItIsDisabled(t *testing.T) {
	disable := enable(t)
	var work sync.WaitGroup
	for range 10 {
		work.Go(func() {
			for range 10 {
				compute(200 * time.Microsecond)
				yield.ToRequests()
			}
		})
	}
	yield.ToRequests()
	disable()
	work.Wait() // or the test times out
}
