package gossip

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/serf/serf"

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

func TestCallsOfPeersDoNotPileUpOnASlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, list := localForTest(t, "a", "10.0.0.1:7946", Config{Network: pipes{}})
		state := slowState{newMapState(), new(atomic.Int64)}
		rep := newReplicator(local, list, nil)
		rep.replicas["s"] = newReplica("s", state, list)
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

// largeState has a number of parts. Making or merging a part takes longer than a stream may be silent.
type largeState struct {
	mapState
	parts atomic.Int64
	sent  atomic.Int64
}

const partTime = 20 * time.Second

func (s *largeState) Digest() []byte { return []byte{byte(s.parts.Load())} }

func (s *largeState) Delta(digest []byte) ([]byte, error) {
	if int64(digest[0]) >= s.parts.Load() {
		return nil, nil
	}
	time.Sleep(partTime)
	s.sent.Add(1)
	part := make([]byte, PartSize)
	part[0] = digest[0] + 1
	return part, nil
}

func (s *largeState) Merge(part []byte) error {
	time.Sleep(partTime)
	s.parts.Store(max(s.parts.Load(), int64(part[0])))
	return nil
}

func TestASlowNodeFetchesALargeStateOnceFromSlowPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const parts = 4
		network := pipes{}
		var members []serf.Member
		for i := range 3 {
			members = append(members, serfMember(fmt.Sprint("n", i), fmt.Sprint("10.0.0.", i+1), serf.StatusAlive))
		}
		start := func(i int, state State) *replicator {
			addr := fmt.Sprintf("10.0.0.%d:7946", i+1)
			local, list := localForTest(t, members[i].Name, addr, Config{Network: network}, members...)
			c := newCalls(local, list)
			rep := newReplicator(local, list, c.dial)
			rep.replicas["s"] = newReplica("s", state, list)
			c.services[syncService] = rep.serveSync
			network[addr] = c.server.Serve
			return rep
		}
		full := &largeState{mapState: newMapState()}
		full.parts.Store(parts)
		peers := []*replicator{start(0, full), start(1, full)}
		empty := &largeState{mapState: newMapState()}
		newcomer := start(2, empty)

		var fetches sync.WaitGroup
		for _, peer := range peers {
			fetches.Go(func() {
				if err := newcomer.pullFrom(t.Context(), newcomer.replicas["s"], peer.Addr()); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(3 * partTime) // the first part has arrived
		if err := peers[0].syncWith(t.Context(), peers[0].replicas["s"], newcomer.Addr()); err == nil {
			t.Error("a peer has compared its replica with an incomplete one")
		}
		fetches.Wait()
		if got := empty.parts.Load(); got != parts {
			t.Errorf("the new node has %d parts, want %d", got, parts)
		}
		if got := full.sent.Load(); got != parts+1 {
			t.Errorf("the peers sent %d parts, want %d: only the first part comes from both", got, parts+1)
		}
	})
}
