package budget_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/failover"
)

func TestWaitingDownloadsAndStreamsGiveWayToPages(t *testing.T) {
	t.Parallel()
	const limit, large = 100 << 20, 1 << 20
	for length, most := range map[int64]int64{-1: 45, 100 * large: 5} {
		synctest.Test(t, func(t *testing.T) {
			b := budget.New(limit, new(atomic.Int64), 8<<10)
			meter := budget.NewMeter(b, 2*limit)
			meter.ObserveSockets(limit)
			await := func(buffered, length int64) bool {
				var a budget.Account
				a.Open(b)
				return a.Await(budget.Response{
					Cost: 16 << 10, Priority: failover.Normal, Length: length,
					Buffered: func() int64 { return buffered }, HasLeft: func() bool { return false },
				})
			}
			var waiting sync.WaitGroup
			var passed atomic.Int64
			for i := range 300 {
				if i%30 == 0 {
					waiting.Go(func() {
						if !await(20_000, -1) {
							t.Error("a small response has given way")
						}
					})
				}
				waiting.Go(func() {
					if await(large, length) {
						passed.Add(1)
					}
				})
				time.Sleep(time.Millisecond)
			}
			time.Sleep(100 * time.Millisecond)
			for range 3 {
				waiting.Go(func() {
					if !await(large, large) {
						t.Error("a page with a length has given way")
					}
				})
			}
			time.Sleep(time.Second)
			meter.ObserveSockets(0)
			waiting.Wait()
			if got := passed.Load(); got == 0 || got > most {
				t.Errorf("length %d: %d large responses have waited, want 1 to %d", length, got, most)
			}
		})
	}
}

func TestLargerResponsesAreRefusedFirst(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name             string
		length, buffered int64
		upTo             int64 // percent of the budget
	}{
		{"a download", 100 << 20, 0, 70},
		{"a chunked page, which looks like a chunked download", -1, 50 << 10, 73},
		{"a video segment", 1 << 20, 0, 75},
		{"a page", 20_000, 20_000, 80},
		{"an event stream", -1, 100, 80},
	} {
		for _, used := range []int64{tt.upTo - 1, tt.upTo + 1} {
			b := budget.New(100<<20, new(atomic.Int64), 8<<10)
			b.Add(used << 20)
			var a budget.Account
			a.Open(b)
			r := budget.Response{Cost: 16 << 10, Priority: failover.Normal, Length: tt.length, Buffered: func() int64 { return tt.buffered }}
			if got := a.TakeAsArrived(r); got != (used < tt.upTo) {
				t.Errorf("%s at %d %%: admitted is %t", tt.name, used, got)
			}
		}
	}
}

func TestABurstOfDownloadsLeavesRoomForPagesBeforeItsSocketsAreMeasured(t *testing.T) {
	t.Parallel()
	const limit, socketsOfOne = 100 << 20, 300 << 10
	b := budget.New(limit, new(atomic.Int64), 8<<10)
	meter := budget.NewMeter(b, 2*limit)
	take := func(length int64) bool {
		a := new(budget.Account)
		a.Open(b)
		return a.TakeForResponse(16<<10, length, failover.Normal)
	}
	var begun int64
	for begun < 5000 && take(1<<30) {
		begun++
	}
	for range 2 {
		meter.ObserveSockets(begun * socketsOfOne)
		if !take(20_000) {
			t.Fatalf("a page is refused after %d downloads", begun)
		}
	}
	meter.ObserveSockets(0)
	if !take(1 << 30) {
		t.Error("a download is refused although the sockets are empty")
	}
}
