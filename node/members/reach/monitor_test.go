package reach_test

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/reach"
)

type fault int

const (
	none fault = iota
	paused
	partitioned
	crashed
	blocksTCP
)

// network has the live nodes a and b, whose names are also their addresses. No other address answers.
type network struct {
	mu                 sync.Mutex
	faults             map[string]fault
	missesAnswers      bool
	unheard            []string
	pings, connections int
}

func (n *network) locked(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

func (n *network) Ping(ctx context.Context) map[string]bool {
	answered := map[string]bool{}
	n.locked(func() {
		n.pings++
		for name, f := range n.faults {
			answered[name] = f == none || f == blocksTCP
		}
	})
	if !answered["a"] || !answered["b"] {
		loop.Pause(ctx, 1500*time.Millisecond)
	}
	return answered
}

func (n *network) RefusesConnection(ctx context.Context, addr string) bool {
	n.mu.Lock()
	n.connections++
	f, exists := n.faults[addr]
	n.mu.Unlock()
	if !exists || f == partitioned || f == blocksTCP {
		<-ctx.Done()
	}
	return f == crashed
}

func (n *network) MissesAnswers() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.missesAnswers
}

func (n *network) Unheard(time.Time) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unheard
}

type states = map[string]reach.State

// mesh is a running Monitor with its network.
type mesh struct {
	*reach.Monitor

	t     *testing.T
	net   *network
	peers []reach.Peer
}

func run(t *testing.T, a, b fault, test func(*mesh)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		net := &network{faults: map[string]fault{"a": a, "b": b}}
		m := &mesh{reach.NewMonitor(net), t, net, []reach.Peer{{Name: "a", Addr: "a"}, {Name: "b", Addr: "b"}}}
		go m.Run(t.Context())
		test(m)
	})
}

// after lets time pass while it reports the peers as the limiter does, and then checks the states.
func (m *mesh) after(d time.Duration, want states) {
	m.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		m.SetPeers(m.peers)
		time.Sleep(min(250*time.Millisecond, time.Until(end)))
		synctest.Wait()
	}
	if got := m.States(time.Now()); !maps.Equal(got, want) {
		m.t.Fatalf("after %v, the states are %v, want %v", d, got, want)
	}
}

func (m *mesh) hasSent(pings, connections int) {
	m.t.Helper()
	m.net.locked(func() {
		if m.net.pings != pings || m.net.connections != connections {
			m.t.Errorf("got %d rounds of pings and %d connections, want %d and %d", m.net.pings, m.net.connections, pings, connections)
		}
	})
}

func TestAHealthyMeshIsNotProbed(t *testing.T) {
	run(t, none, none, func(m *mesh) {
		m.after(time.Minute, nil)
		m.hasSent(0, 0)
	})
}

func TestAPausedNodeIsSilentAndThenReturns(t *testing.T) {
	run(t, paused, none, func(m *mesh) {
		m.peers[0].Overdue = true
		m.net.locked(func() { m.net.missesAnswers = true })
		m.after(1750*time.Millisecond, states{"a": reach.Silent})
		m.net.locked(func() { m.net.missesAnswers = false })
		m.after(20*time.Second, states{"a": reach.Silent})
		m.net.locked(func() { m.net.faults["a"] = none })
		m.after(2*time.Second, states{"a": reach.Returning})
		m.after(5*time.Second, nil)
		m.peers[0].Overdue = false
		m.net.locked(func() {
			m.net.pings = 0
			m.net.connections = 0
		})
		m.after(time.Minute, nil)
		m.hasSent(0, 0)
	})
}

func TestACrashIsFoundAtOnceButOnlyInAMissingNode(t *testing.T) {
	run(t, crashed, none, func(m *mesh) {
		m.after(time.Second, nil)
		m.peers[0].Overdue = true
		m.after(time.Millisecond, states{"a": reach.Refusing})
		m.peers[0].Failed = true
		m.after(25*time.Second, states{"a": reach.Refusing})
		m.hasSent(0, 3)
		m.peers[0] = reach.Peer{Name: "a", Addr: "a"}
		m.after(time.Millisecond, nil)
	})
}

func TestOneOverdueNodeRevealsTheWholePartition(t *testing.T) {
	run(t, partitioned, partitioned, func(m *mesh) {
		m.peers[0].Overdue = true
		m.after(1900*time.Millisecond, nil)
		m.after(100*time.Millisecond, states{"a": reach.CutOff})
		m.after(2*time.Second, states{"a": reach.CutOff, "b": reach.CutOff})
		m.net.locked(func() { m.net.faults = map[string]fault{"a": none, "b": none} })
		m.after(time.Second, nil)
	})
}

func TestManyFailedNodesDoNotDelayTheProbesOfAnOverdueNode(t *testing.T) {
	run(t, partitioned, none, func(m *mesh) {
		m.peers[0].Overdue = true
		for i := range 1000 {
			name := fmt.Sprint("failed-", i)
			m.peers = append(m.peers, reach.Peer{Name: name, Addr: name, Failed: true})
		}
		m.after(2500*time.Millisecond, states{"a": reach.CutOff})
		m.hasSent(0, 3*16)
	})
}

func TestANodeThatHearsNobodyDoesNotWaitForPings(t *testing.T) {
	run(t, none, none, func(m *mesh) {
		m.net.locked(func() { m.net.unheard = []string{"a", "b"} })
		m.after(0, states{"a": reach.Silent, "b": reach.Silent})
		m.net.locked(func() { m.net.unheard = nil })
		m.after(4*time.Second, states{"a": reach.Returning, "b": reach.Returning})
		m.after(2*time.Second, nil)
	})
}

func TestARefreshSendsOneRoundOfPingsAndLeavesNoTrace(t *testing.T) {
	run(t, partitioned, none, func(m *mesh) {
		m.Refresh(m.t.Context())
		m.after(4*time.Second, states{"a": reach.Silent})
		m.Refresh(m.t.Context())
		m.after(2*time.Second, nil)
		m.hasSent(1, 0)
	})
}

func TestARefreshTellsBlockedTCPFromAPartition(t *testing.T) {
	run(t, blocksTCP, partitioned, func(m *mesh) {
		m.peers[0].Overdue = true
		m.after(5*time.Second, states{"a": reach.CutOff, "b": reach.CutOff})
		if got, want := m.Refresh(m.t.Context()), (states{"b": reach.Silent}); !maps.Equal(got, want) {
			m.t.Errorf("Refresh returns %v, want %v", got, want)
		}
	})
}

func TestTimeoutsAtTheOldAddressDoNotCountAgainstANodeThatHasMoved(t *testing.T) {
	run(t, none, none, func(m *mesh) {
		m.peers[0] = reach.Peer{Name: "a", Addr: "old", Overdue: true}
		m.after(2500*time.Millisecond, states{"a": reach.CutOff})
		m.peers[0] = reach.Peer{Name: "a", Addr: "a"}
		m.after(time.Millisecond, nil)
	})
}

func TestOnlyAPartitionedAddressDoesNotAnswer(t *testing.T) {
	for f, want := range map[fault]bool{none: true, paused: true, crashed: true, partitioned: false} {
		run(t, f, none, func(m *mesh) {
			ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
			defer cancel()
			if got := m.Answers(ctx, "a"); got != want {
				m.t.Errorf("with fault %d, Answers returns %v", f, got)
			}
		})
	}
}
