package quota_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// Requests use overlapping sets of limits, in every order, while Poll runs.
//
//test:race
func TestConcurrentUse(t *testing.T) {
	a, b, s := rate("a", 1e5, 1000), rate("b", 10, 10), slots(50)
	e := quota.New(0, quota.Config{Self: 1, MaxKeys: 32, Shards: 2})
	e.Configure(0, []*quota.Limit{a, b, s})
	began := time.Now()
	stop := make(chan struct{})
	var loop, takers sync.WaitGroup
	loop.Go(func() {
		var out quota.Output
		for {
			select {
			case <-stop:
				return
			default:
				now := time.Since(began)
				e.Poll(now, &out)
				e.SetMembers(now, []quota.Member{{ID: 1}})
				for range e.Keys(now) {
				}
				e.Stats()
				time.Sleep(100 * time.Microsecond)
			}
		}
	})
	for g := range 4 {
		takers.Go(func() {
			for i := range 2000 {
				subject := string(rune('a' + (i*7+g)%40))
				asks := []quota.Cost{ask(a, subject), ask(b, subject), ask(s, subject)}
				if g%2 == 0 {
					asks[0], asks[2] = asks[2], asks[0]
				}
				switch d := e.Take(time.Since(began), asks); d.Verdict {
				case quota.Allow:
					e.Release(asks)
				case quota.Wait:
					e.Cancel(d.Ticket)
				default:
				}
			}
		})
	}
	takers.Wait()
	close(stop)
	loop.Wait()
}

// Eviction must not wait for an entry that a request has locked: that request may be
// waiting for the shard, because another entry of it was evicted.
//
//test:race
func TestEvictionDoesNotDeadlock(t *testing.T) {
	l := &quota.Limit{Name: "l", Rate: 1e6, Burst: 1e6, Local: true}
	e := quota.New(0, quota.Config{Self: 1, MaxKeys: 4, Shards: 1})
	e.Configure(0, []*quota.Limit{l})
	var wg sync.WaitGroup
	done := make(chan struct{})
	for g := range 4 {
		wg.Go(func() {
			now := time.Duration(0)
			for i := range 50_000 {
				now += 400 * ms
				e.Take(now, []quota.Cost{{Limit: l, Key: quota.Key(1 + (i*7+g*3)%11)}, {Limit: l, Key: quota.Key(100 + (i*5+g)%13)}})
			}
		})
	}
	go func() { wg.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(20 * time.Second):
		t.Fatal("they wait for each other")
	}
}

// Calls arrive at two nodes at once, while each node polls and receives. Every call gets an outcome.
//
//test:race
func TestConcurrentCalls(t *testing.T) {
	l := rate("l", 1000, 100)
	var engines [2]*quota.Engine
	for i := range engines {
		engines[i] = quota.New(0, quota.Config{Self: quota.NodeID(i + 1), MaxKeys: 32, Shards: 2})
		engines[i].Configure(0, []*quota.Limit{l})
		engines[i].SetMembers(0, []quota.Member{{ID: 1}, {ID: 2}})
	}
	var (
		began            = time.Now()
		takers, loops    sync.WaitGroup
		waiting, running atomic.Int64
	)
	running.Store(4)
	for i, e := range engines {
		loops.Go(func() {
			var out quota.Output
			for (running.Load() > 0 || waiting.Load() > 0) && time.Since(began) < time.Minute {
				e.Poll(time.Since(began), &out)
				waiting.Add(-int64(len(out.Resolved)))
				for _, d := range out.Datagrams {
					if err := engines[1-i].Receive(time.Since(began), d.Data); err != nil {
						t.Error(err)
					}
				}
				time.Sleep(100 * time.Microsecond)
			}
		})
	}
	for g := range 4 {
		takers.Go(func() {
			defer running.Add(-1)
			for i := range 2000 {
				a := ask(l, string(rune('a'+(i*7+g)%40)))
				a.Charge, a.Amount = quota.ChargeCall, int64(i%5-1)
				if engines[g%2].Take(time.Since(began), []quota.Cost{a}).Verdict == quota.Wait {
					waiting.Add(1)
				}
			}
		})
	}
	takers.Wait()
	loops.Wait()
	if n := waiting.Load(); n != 0 {
		t.Errorf("%d calls have no outcome", n)
	}
}
