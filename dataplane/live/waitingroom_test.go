package live

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
)

// openGate returns the gate of an on-demand upstream that has been running for a while.
func openGate() *WaitingRoom {
	g, past := newWaitingRoom(new(atomic.Int64)), time.Now().Add(-time.Hour)
	g.configure(past, forStart)
	g.Open(past)
	return g
}

func TestRequestsWaitUntilTheGateOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openGate()
		began := time.Now()
		if !g.Close(began, began) || g.Close(began, began) {
			t.Error("one request has to look for an endpoint")
		}
		var mu sync.Mutex
		outcomes := map[failover.Priority]error{}
		var all sync.WaitGroup
		for _, p := range []failover.Priority{failover.Low, failover.Normal, failover.High} { // there is room for two
			all.Go(func() {
				err := g.Wait(2, upstream.Rank{Priority: p}, began.Add(30*time.Second), nil)
				mu.Lock()
				defer mu.Unlock()
				outcomes[p] = err
			})
			synctest.Wait()
		}
		time.Sleep(2 * time.Second)
		if s := g.Status(time.Now()); !s.Wanted || s.Waiting != 2 || !g.Watch(time.Now(), true) {
			t.Errorf("%+v", s)
		}
		g.Open(time.Now())
		all.Wait()
		if outcomes[failover.Low] == nil || outcomes[failover.Normal] != nil || outcomes[failover.High] != nil || time.Since(began) != 2*time.Second {
			t.Errorf("got %v after %v", outcomes, time.Since(began))
		}
		if g.Watch(time.Now(), false) || g.Close(time.Now(), began) || g.Status(time.Now()).Closed {
			t.Error("a request that failed before closes it again")
		}
	})
}

func TestAnUpstreamRestsOnceNobodyUsesIt(t *testing.T) {
	g, now := openGate(), time.Now()
	g.Look(now, 1, false, true)
	g.Look(now.Add(10*time.Second), 2, false, true)
	if used, rests := g.Rest(now.Add(30*time.Second), time.Minute, 2, false); rests || used != 20*time.Second {
		t.Errorf("used %v ago, rests %v", used, rests)
	}
	if _, rests := g.Rest(now.Add(80*time.Second), time.Minute, 2, true); rests {
		t.Error("rests during a request")
	}
	if _, rests := g.Rest(now.Add(140*time.Second), time.Minute, 2, false); !rests || !g.Status(now).Closed {
		t.Error("does not rest")
	}
}
