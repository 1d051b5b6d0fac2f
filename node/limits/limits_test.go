package limits

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
)

// network connects Limiters in memory, with a delay of a millisecond.
type network struct {
	mu    sync.Mutex
	nodes []*node

	isSplit bool // gossip has noticed the partition

	toServices     int // the datagrams that Limiter.Services has received
	betweenRegions int // how many of these came from another region
}

// node is a Limiter on a network.
type node struct {
	*Limiter
	net     *network
	name    string
	id      datadir.Identity
	region  string
	founder bool
	gone    bool
	side    int       // of a partition
	noticed time.Time // when the others mark it as failed, if it is gone
	push    func()    // replaces Push; may be nil
}

func (n *node) Members() (all []Member) {
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	for _, other := range n.net.nodes {
		m := Member{Name: other.name, Addr: other.name, Member: quota.Member{ID: NodeID(other.id.ID), Incarnation: 1, State: quota.Alive}}
		m.Region = other.region
		if (other.gone && !time.Now().Before(other.noticed)) || (n.net.isSplit && other.side != n.side) {
			m.State = quota.Failed
		}
		all = append(all, m)
	}
	return all
}

func (n *node) Send(member string, data []byte) {
	data = bytes.Clone(data)
	n.deliver(member, func(to *node) { to.Receive(data) })
}

func (n *node) SendToService(member, service string, data []byte) {
	data = bytes.Clone(data)
	n.deliver(member, func(to *node) {
		n.net.toServices++
		if to.region != n.region {
			n.net.betweenRegions++
		}
		to.Services()[service](data)
	})
}

func (n *node) Region() string { return n.region }

func (n *node) deliver(member string, receive func(to *node)) {
	time.AfterFunc(time.Millisecond, func() {
		n.net.mu.Lock()
		defer n.net.mu.Unlock()
		for _, other := range n.net.nodes {
			if other.name == member && !other.gone && other.side == n.side {
				receive(other)
			}
		}
	})
}

func (n *node) RefusesConnection(ctx context.Context, addr string) bool {
	n.net.mu.Lock()
	other := n.net.nodes[slices.IndexFunc(n.net.nodes, func(other *node) bool { return other.name == addr })]
	isCutOff := other.side != n.side
	isGone := other.gone
	n.net.mu.Unlock()
	if isCutOff {
		<-ctx.Done()
		return false
	}
	return isGone
}

func (n *node) MayCreateSecret(waited time.Duration) bool {
	return n.founder || waited > CreateSecretAfter
}

// Peers returns no peers, so only gossip replicates the ledger.
func (*node) Peers() []books.Peer { return nil }

func (*node) Call(context.Context, string, string, []byte) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// Push replaces gossip: it merges the whole state into those of all other nodes.
func (n *node) Push() {
	if n.push != nil {
		n.push()
		return
	}
	whole, err := n.state.Delta(nil)
	if err != nil {
		panic(err)
	}
	n.net.mu.Lock()
	others := slices.Clone(n.net.nodes)
	n.net.mu.Unlock()
	for _, other := range others {
		if other != n {
			time.AfterFunc(time.Millisecond, func() { _ = other.state.Merge(whole) })
		}
	}
}

func openTestDir(t *testing.T) *datadir.Dir {
	t.Helper()
	dir, err := datadir.Open(t.TempDir(), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Close)
	return dir
}

func (net *network) add(t *testing.T, name string, dir *datadir.Dir) *node {
	t.Helper()
	return net.addIn(t, "", name, dir)
}

func (net *network) addIn(t *testing.T, region, name string, dir *datadir.Dir) *node {
	t.Helper()
	state, err := OpenState(dir, time.Now, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	n := &node{net: net, name: name, region: region, id: datadir.Identity{ID: name, Incarnation: 1}, founder: len(net.nodes) == 0}
	n.Limiter = newLimiter(n.id, n, state)
	net.nodes = append(net.nodes, n)
	return n
}

// start runs all Limiters until stop is called. stop waits until they have ended.
func (net *network) start(limits ...*quota.Limit) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, n := range net.nodes {
		wg.Go(func() { runWithMonitor(ctx, n.Limiter) })
	}
	time.Sleep(settledAfter)
	for _, n := range net.nodes {
		n.Configure(limits)
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// settledAfter is when the homes count as stable.
const settledAfter = 5 * time.Second

// offer sends a request and reports whether it was allowed, at once or after waiting.
func (n *node) offer(l *quota.Limit) bool {
	asks := []quota.Cost{{Limit: l, Key: n.Key(l, nil)}}
	d := n.Take(asks)
	if d.Verdict == quota.Wait {
		d = n.Wait(d.Ticket, func() bool { return false }, nil)
	}
	return d.Verdict == quota.Allow
}

func TestTwoNodesShareALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		a, b := net.add(t, "a", openTestDir(t)), net.add(t, "b", openTestDir(t))
		l := &quota.Limit{Name: "l", Rate: 100, Burst: 10, Hold: quota.HoldAuto, Isolated: 0.5}
		stop := net.start(l)
		var allowed atomic.Int64
		var clients sync.WaitGroup
		began := time.Now()
		for range 5000 { // 10 s, 1,000/s
			for _, n := range []*node{a, b} {
				clients.Go(func() {
					if n.offer(l) {
						allowed.Add(1)
					}
				})
			}
			time.Sleep(2 * time.Millisecond)
		}
		clients.Wait()
		if took, n := time.Since(began).Seconds(), float64(allowed.Load()); n < 95*took || n > 103*took+10 {
			t.Errorf("%v allowed in %.1f s, want about 100/s", n, took)
		}
		if *a.state.secret.Load() != *b.state.secret.Load() {
			t.Error("the nodes hash with different secrets")
		}
		stop()
		for _, n := range net.nodes {
			for k := range n.engine.Keys(n.now()) {
				if k.Leased {
					t.Errorf("%s still holds a lease: %+v", n.name, k)
				}
			}
		}
	})
}

func TestTheShareOfAKilledNodeIsUsedWithin5s(t *testing.T) {
	for killed := range 3 { // one of them is the key's home
		synctest.Test(t, func(t *testing.T) {
			net := &network{}
			for _, name := range []string{"a", "b", "c"} {
				net.add(t, name, openTestDir(t))
			}
			l := &quota.Limit{Name: "l", Rate: 200, Burst: 200, Hold: quota.HoldAuto, Isolated: 0.5}
			stop := net.start(l)
			defer stop()
			var allowed atomic.Int64
			offer := func(d time.Duration) float64 { // 400/s, at the nodes that run
				var clients sync.WaitGroup
				allowed.Store(0)
				for i, end := 0, time.Now().Add(d); time.Now().Before(end); i++ {
					n := net.nodes[i%3]
					if n.gone {
						n = net.nodes[(i+1+i/3%2)%3]
					}
					clients.Go(func() {
						if n.offer(l) {
							allowed.Add(1)
						}
					})
					time.Sleep(2500 * time.Microsecond)
				}
				clients.Wait()
				return float64(allowed.Load()) / d.Seconds()
			}
			offer(5 * time.Second)
			net.mu.Lock()
			net.nodes[killed].gone, net.nodes[killed].noticed = true, time.Now().Add(7*time.Second)
			net.mu.Unlock()
			offer(5 * time.Second)
			for range 3 {
				if rate := offer(5 * time.Second); rate < 194 || rate > 206 {
					t.Errorf("%v/s of 200/s are allowed after %s was killed", rate, net.nodes[killed].name)
				}
			}
		})
	}
}

// allowedPerSecond sends 100 requests per second to each node for ten seconds.
func (net *network) allowedPerSecond(l *quota.Limit) float64 {
	var allowed atomic.Int64
	var clients sync.WaitGroup
	for range 1000 {
		for _, n := range net.nodes {
			clients.Go(func() {
				if n.offer(l) {
					allowed.Add(1)
				}
			})
		}
		time.Sleep(10 * time.Millisecond)
	}
	clients.Wait()
	return float64(allowed.Load()) / 10
}

func TestALimitHoldsInAPartitionThatGossipHasNotNoticed(t *testing.T) {
	for alone := range 3 { // one of them is the key's home
		synctest.Test(t, func(t *testing.T) {
			net := &network{}
			for _, name := range []string{"a", "b", "c"} {
				net.add(t, name, openTestDir(t))
			}
			l := &quota.Limit{Name: "l", Rate: 60, Burst: 10, Hold: quota.HoldAuto, Isolated: 0.5}
			defer net.start(l)()
			moveTo := func(side int) float64 {
				net.mu.Lock()
				net.nodes[alone].side = side
				net.mu.Unlock()
				net.allowedPerSecond(l)
				return net.allowedPerSecond(l)
			}
			net.allowedPerSecond(l)
			if rate := moveTo(1); rate < 20 || rate > 61 {
				t.Errorf("%v/s of 60/s are allowed while %s is cut off", rate, net.nodes[alone].name)
			}
			if rate := moveTo(0); rate < 57 || rate > 62 {
				t.Errorf("%v/s of 60/s are allowed after %s has returned", rate, net.nodes[alone].name)
			}
		})
	}
}

func TestRequestsOfATinyLimitWaitForItsHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		a, b := net.add(t, "a", openTestDir(t)), net.add(t, "b", openTestDir(t))
		l := &quota.Limit{Name: "l", Rate: 1.0 / 3600, Burst: 3, Hold: quota.HoldAuto, Isolated: 0.5}
		stop := net.start(l)
		allowed := 0
		for range 4 {
			for _, n := range []*node{a, b} {
				if n.offer(l) {
					allowed++
				}
			}
		}
		stop()
		if allowed != 3 {
			t.Errorf("%d allowed, want 3", allowed)
		}
	})
}

func TestBurstIsAvailableAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		a := net.add(t, "a", openTestDir(t))
		l := &quota.Limit{Name: "l", Rate: 5, Burst: 5, Hold: quota.HoldAuto, Isolated: 0.5}
		stop := net.start(l)
		allowed := 0
		for range 8 { // within 200 ms, in which one more flows in
			if a.offer(l) {
				allowed++
			}
			time.Sleep(10 * time.Millisecond)
		}
		stop()
		if allowed < 5 || allowed > 6 {
			t.Errorf("%d allowed, want the burst of 5", allowed)
		}
	})
}

func TestWaitEndsWhenTheClientHasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		a := net.add(t, "a", openTestDir(t))
		net.add(t, "b", openTestDir(t))
		l := &quota.Limit{Name: "l", Slots: 1, Hold: 500 * time.Millisecond, Isolated: 0.5}
		stop := net.start(l)
		defer stop()
		net.mu.Lock()
		net.nodes[1].gone = true // keys whose home it is get no answer
		net.mu.Unlock()
		for i := range 20 {
			asks := []quota.Cost{{Limit: l, Key: a.Key(l, []byte{byte(i)})}}
			d := a.Take(asks)
			if d.Verdict != quota.Wait {
				continue
			}
			began := time.Now()
			d = a.Wait(d.Ticket, func() bool { return true }, nil)
			if d.Verdict == quota.Allow {
				a.Release(asks)
			}
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("took %v", took)
			}
		}
		if len(a.waiting)+len(a.resolvedEarly) > 0 {
			t.Errorf("left behind: %d waiting, %d early", len(a.waiting), len(a.resolvedEarly))
		}
	})
}

func TestLongQuotasSurviveARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := openTestDir(t)
		l := &quota.Limit{Name: "l", Rate: 5.0 / 86400, Burst: 5, Hold: quota.HoldAuto, Isolated: 0.5}
		for life, want := range []int{3, 2, 0} {
			net := &network{}
			a := net.add(t, "a", dir)
			a.Limiter = newLimiter(datadir.Identity{ID: "a", Incarnation: uint32(life + 1)}, a, a.state)
			stop := net.start(l)
			allowed := 0
			for range 3 {
				if a.offer(l) {
					allowed++
				}
			}
			stop()
			if allowed != want {
				t.Errorf("life %d: %d allowed, want %d", life+1, allowed, want)
			}
		}
	})
}

func FuzzState(f *testing.F) {
	s := newState(time.Now)
	s.Put(secretKey, 0, make([]byte, 16))
	s.AddRecords([]quota.Record{{Key: 1, Limit: 2, Home: 3, Incarnation: 4, Charged: 5, Taken: 6, At: time.Unix(7, 0)}})
	whole, _ := s.Delta(nil)
	f.Add(whole)
	f.Add(s.Digest())
	f.Fuzz(func(t *testing.T, data []byte) {
		a, b := newState(time.Now), newState(time.Now)
		if a.Merge(data) != nil {
			return
		}
		a.takeFresh()
		if err := b.Merge(a.Snapshot()); err != nil || !bytes.Equal(a.Digest(), b.Digest()) {
			t.Errorf("what was accepted cannot be passed on: %v", err)
		}
	})
}

// If a part of a node fails, all its parts end at once. Requests that still wait for a
// limit are denied then.
func TestWaitingRequestIsDeniedWhenTheLimiterHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		n := net.add(t, "a", openTestDir(t))
		l := &quota.Limit{Name: "l", Rate: 1, Burst: 1, Hold: quota.HoldAuto, Isolated: 0.5}
		net.start(l)()
		for n.Take([]quota.Cost{{Limit: l, Key: n.Key(l, nil)}}).Verdict == quota.Allow {
		}
		if n.offer(l) {
			t.Error("allowed")
		}
	})
}
