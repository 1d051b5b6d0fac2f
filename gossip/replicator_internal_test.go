package gossip

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/internal/state/crdt"
)

// mapState is a State for tests.
type mapState struct{ *crdt.Map }

func newMapState() mapState {
	return mapState{crdt.NewMap(crdt.Bounds{Entries: 100, Graves: 100, Key: 64, Value: 1 << 20}, func(string, []byte) error { return nil })}
}

func (s mapState) Merge(data []byte) error {
	_, err := s.Map.Merge(data)
	return err
}

// pipes is a network of streams in memory: a function serves the streams to each address.
type pipes map[string]func(net.Conn)

func (pipes) Listen(string) (net.PacketConn, net.Listener, error) {
	return nil, nil, errors.ErrUnsupported
}

func (p pipes) Dial(_ context.Context, addr string) (net.Conn, error) {
	serve, ok := p[addr]
	if !ok {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("refused")}
	}
	a, b := net.Pipe()
	go func() {
		defer func() { _ = b.Close() }()
		if _, err := b.Read(make([]byte, 1)); err == nil { // the type of the stream
			serve(addressed{b})
		}
	}()
	return a, nil
}

// addressed is a pipe that has a remote address like a socket.
type addressed struct{ net.Conn }

func (addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 9), Port: 1} }

// pairOfReplicators runs two nodes without Serf. Packets arrive while lost is false.
func pairOfReplicators(t *testing.T, lost *atomic.Bool) (states [2]mapState, reps [2]*replicator) {
	t.Helper()
	network := pipes{}
	addrs, members := []string{"10.0.0.1:7946", "10.0.0.2:7946"}, []serf.Member{serfMember("a", "10.0.0.1", serf.StatusAlive), serfMember("b", "10.0.0.2", serf.StatusAlive)}
	for i, name := range []string{"a", "b"} {
		local, list := localForTest(t, name, addrs[i], Config{Network: network}, members...)
		c := newCalls(local, list)
		states[i] = newMapState()
		reps[i] = newReplicator(local, list, c.dial)
		reps[i].replicas["s"] = newReplica("s", states[i], list)
		c.services["sync"], c.services["deliver"] = reps[i].serveSync, reps[i].serveDeliver
		network[addrs[i]] = c.server.Serve
		reps[i].send = func(_ memberlist.Address, msg []byte) {
			if decoded, err := wire.DecodeMessage(msg[1:]); err != nil {
				t.Error(err)
			} else if !lost.Load() {
				reps[1-i].receive(decoded)
			}
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{}, 2)
	for _, rep := range reps {
		go func() { rep.run(ctx); ended <- struct{}{} }()
	}
	t.Cleanup(func() { stop(); <-ended; <-ended })
	return states, reps
}

func TestAPushedChangeReachesTheOtherReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states, reps := pairOfReplicators(t, new(atomic.Bool))
		states[0].Put("k", 0, []byte("v"))
		reps[0].push("s")
		synctest.Wait()
		if got, _ := states[1].Get("k"); string(got) != "v" {
			t.Errorf("got %q, want v without any delay", got)
		}
	})
}

func TestAGossipRoundTakesNoChangesFromAPushInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states, reps := pairOfReplicators(t, new(atomic.Bool))
		send := reps[0].send
		reps[0].send = func(peer memberlist.Address, msg []byte) {
			reps[0].nextBroadcasts(0, 1400) // its packet is lost
			send(peer, msg)
		}
		keys := []string{"a", "b", "c"}
		for _, key := range keys {
			states[0].Put(key, 0, make([]byte, 1000))
		}
		reps[0].push("s")
		synctest.Wait()
		if got, _ := states[1].Size(); got != len(keys) {
			t.Errorf("%d of %d changes were pushed", got, len(keys))
		}
	})
}

func TestAntiEntropyRepairsBothReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lost atomic.Bool
		lost.Store(true)
		states, reps := pairOfReplicators(t, &lost)
		states[0].Put("a", 0, []byte("v"))
		states[1].Put("b", 0, make([]byte, 10_000)) // more than a packet
		reps[0].push("s")
		reps[1].push("s")
		synctest.Wait()
		if _, ok := states[1].Get("a"); ok {
			t.Fatal("a lost packet has arrived")
		}
		lost.Store(false)
		time.Sleep(10 * time.Second)
		if sent := reps[1].replicas["s"].repairBytes.Load(); sent < 10_000 || sent > 21_000 {
			t.Errorf("%d bytes of repairs are counted for an entry of 10,000 bytes", sent)
		}
		for i, state := range states {
			_, a := state.Get("a")
			_, b := state.Get("b")
			if !a || !b {
				t.Errorf("node %d has a: %v, b: %v", i, a, b)
			}
			select {
			case <-reps[i].replicas["s"].synced:
			default:
				t.Errorf("node %d does not know that it is in sync", i)
			}
		}
	})
}
