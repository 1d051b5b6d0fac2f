package gossip

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/gossip/wire"
)

// slowState takes a minute for each Delta, as on a starved node.
type slowState struct {
	mapState
	deltas *atomic.Int64
}

func (s slowState) Delta([]byte) ([]byte, error) {
	s.deltas.Add(1)
	time.Sleep(time.Minute)
	return nil, nil
}

func TestNoWorkBeginsForAPeerThatHasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, list := localForTest(t, "a", "10.0.0.1:7946", Config{Network: pipes{}})
		state := slowState{newMapState(), new(atomic.Int64)}
		rep := newReplicator(local, list, nil, map[string]State{"s": state})
		request := wire.Sync{State: "s"}.Encode()
		var calls sync.WaitGroup
		defer calls.Wait()
		for range 10 {
			calls.Go(func() { _, _ = rep.serveSync(request) })
			time.Sleep(time.Second)
		}

		ctx, stop := context.WithCancel(t.Context())
		time.Sleep(10 * time.Second)
		stop()
		rep.run(ctx)
		stopped := time.Now()
		if _, err := rep.serveSync(request); err == nil || time.Since(stopped) > 0 {
			t.Errorf("a stopped node answers %v after %v, want an error at once", err, time.Since(stopped))
		}
		calls.Wait()
		if got := state.deltas.Load(); got != maxServing {
			t.Errorf("%d calls were served, want %d", got, maxServing)
		}
	})
}
