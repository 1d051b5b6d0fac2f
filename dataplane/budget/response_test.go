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
