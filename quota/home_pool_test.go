package quota

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// quietMesh is the state of a mesh of n nodes without any recent change.
func quietMesh(n int) *meshState {
	return &meshState{liveFraction: 1, known: n, noRecentFailure: true, period: 100 * time.Millisecond, peers: engineAmong(n).peers, audit: newAudit()}
}

// engineAmong returns the engine of the first of n nodes.
func engineAmong(n int) *Engine {
	e := New(0, Config{Self: 1, Shards: 1})
	e.SetMembers(0, aliveMembers(n))
	return e
}

func aliveMembers(n int) (all []Member) {
	for i := range n {
		all = append(all, Member{ID: NodeID(i + 1)})
	}
	return all
}

func TestSidesOfAnyPartitionAddUpToTheLimitAtMost(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sizes := rapid.SliceOfN(rapid.IntRange(1, 50), 1, 6).Draw(rt, "sizes")
		phi := rapid.Float64Range(0, 1).Draw(rt, "phi")
		nodes, sum := 0, 0.0
		for _, n := range sizes {
			nodes += n
		}
		for _, n := range sizes {
			sum += usableShare(float64(n)/float64(nodes), phi)
		}
		if sum > 1+1e-9 {
			rt.Errorf("factors add up to %v", sum)
		}
	})
}

// Reports may arrive in any order, several times, or not at all: the same is charged as
// long as the last one arrives.
func TestOrderOfReportsDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		l := &Limit{Name: "l", Rate: 10, Burst: 1000, Isolated: 0.5}
		n := rapid.IntRange(1, 8).Draw(rt, "reports")
		count := int64(0)
		var reports []wire.Report
		for i := range n {
			count += rapid.Int64Range(0, 20).Draw(rt, "admitted")
			reports = append(reports, wire.Report{Key: 1, Seq: int64(i + 1), EntryID: 1, Count: count, Demand: 5, Want: 1})
		}
		order := rapid.SliceOf(rapid.IntRange(0, n-1)).Draw(rt, "order")
		at := rapid.IntRange(0, len(order)).Draw(rt, "place of the last")
		pool := newTokenPool(0, l, 0, quietMesh(3))
		for i, which := range append(append(order[:at:at], n-1), order[at:]...) {
			pool.applyReport(time.Duration(i)*time.Millisecond, peers.Process{ID: 2, Incarnation: 1}, &reports[which], quietMesh(3))
		}
		if pool.charged != count {
			rt.Errorf("charged %d of %d", pool.charged, count)
		}
	})
}

func TestLeasedRatesStayWithinTheBudget(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		l := &Limit{
			Name: "l", Rate: rapid.Float64Range(0.1, 1e5).Draw(rt, "rate"), Burst: rapid.Float64Range(1, 1e5).Draw(rt, "burst"),
			Hold: HoldAuto, Isolated: 0.5,
		}
		mesh := quietMesh(10)
		pool := newTokenPool(0, l, 0, mesh)
		counts, seq := make(map[peers.ID]int64), int64(0)
		now := time.Duration(0)
		for range rapid.IntRange(1, 60).Draw(rt, "reports") {
			now += time.Duration(rapid.Int64Range(0, int64(2*time.Second)).Draw(rt, "pause"))
			node := peers.ID(rapid.IntRange(1, 5).Draw(rt, "node"))
			counts[node] += rapid.Int64Range(0, int64(l.Burst)).Draw(rt, "admitted")
			seq++
			r := wire.Report{
				Key: 1, Seq: seq, EntryID: 1, Count: counts[node], Demand: rapid.Float64Range(0, 1e6).Draw(rt, "demand"),
				Want: rapid.Int64Range(1, 100).Draw(rt, "want"), Starving: rapid.Bool().Draw(rt, "starving"), Release: rapid.Bool().Draw(rt, "release"),
			}
			g, _, ok := pool.applyReport(now, peers.Process{ID: node, Incarnation: 1}, &r, mesh)
			if !ok {
				rt.Fatal("refused")
			}
			if pool.leasedRate > l.Rate*(1+1e-9) {
				rt.Fatalf("leased %v/s of %v/s", pool.leasedRate, l.Rate)
			}
			if pool.bucket.tokens > l.Burst || pool.bucket.tokens < -pool.maxDebt(l.Rate, mesh)-epsilon || math.IsNaN(pool.bucket.tokens) {
				rt.Fatalf("pool %v of %v", pool.bucket.tokens, l.Burst)
			}
			if !r.Release && g.Tokens > l.Burst {
				rt.Fatalf("%v tokens of a burst of %v", g.Tokens, l.Burst)
			}
		}
	})
}

// However long messages take, a lease has ended at its node when the home treats it as
// ended.
func TestLeaseEndsAtTheNodeBeforeItsHome(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		l := &Limit{Name: "l", Rate: 100, Burst: 100, Hold: HoldAuto, Isolated: 0.5}
		draw := func(name string) time.Duration {
			return time.Duration(rapid.Int64Range(0, int64(2*time.Second)).Draw(rt, name))
		}
		members := engineAmong(1).membership.Load()
		mesh, far := quietMesh(3), members.Live[0]
		pool := newTokenPool(0, l, 0, mesh)
		sent := draw("sent")
		e := newEntry(sent, 1, l, members)
		r := e.makeReport(sent, far)
		came := sent + draw("there")
		g, _, _ := pool.applyReport(came, peers.Process{ID: 2, Incarnation: 1}, &r, mesh)
		back := came + draw("back")
		e.applyGrant(back, far, g, members)
		ends := came + leaseTTL + leaseGrace
		pool.expireLeases(ends, mesh)
		if pool.liveHolders != 1 {
			rt.Fatal("the home takes the lease for ended before its time")
		}
		e.fill(max(ends, back), members)
		if e.isLeased {
			rt.Fatalf("the node, which reported at %v and was answered at %v, still uses the lease that ends at %v", sent, back, ends)
		}
	})
}

func TestSilentLeaseCountsAsSpentWhenItHasExpired(t *testing.T) {
	l := &Limit{Name: "l", Rate: 100, Burst: 100, Hold: HoldAuto, Isolated: 0.5}
	mesh := quietMesh(3)
	pool := newTokenPool(0, l, 0, mesh)
	pool.applyReport(0, peers.Process{ID: 2, Incarnation: 1}, &wire.Report{Key: 1, Seq: 1, EntryID: 1, Demand: 1000, Want: 1}, mesh)
	pool.expireLeases(leaseTTL+leaseGrace, mesh)
	if pool.liveHolders != 1 || pool.leasedRate == 0 {
		t.Fatalf("the lease ended early: %+v", pool)
	}
	pool.expireLeases(leaseTTL+leaseGrace+1, mesh)
	if pool.liveHolders != 0 || pool.silentHolders != 1 || pool.leasedRate != 0 {
		t.Fatalf("the lease did not end: %+v", pool)
	}
	mesh.peers.Update(leaseTTL, nil)
	pool.expireLeases(2*leaseTTL, mesh)
	if pool.silentHolders != 0 {
		t.Errorf("the rate of a failed node is still held back: %+v", pool)
	}
}

// Whenever a node restarts, the last report of each incarnation is charged once, and late
// or repeated ones charge nothing.
func TestLateReportsOfAnEarlierIncarnationChargeNothing(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		l := &Limit{Name: "l", Rate: 1, Burst: 1e6, Hold: HoldAuto, Isolated: 0.5}
		pool := newTokenPool(0, l, 0, quietMesh(3))
		var sent []wire.Report // of all incarnations
		var lives []uint32
		want, now := int64(0), time.Duration(0)
		for life := range uint32(rapid.IntRange(1, 4).Draw(rt, "lives")) {
			count := int64(0)
			for i := range rapid.IntRange(1, 5).Draw(rt, "reports") {
				count += rapid.Int64Range(0, 100).Draw(rt, "admitted")
				r := wire.Report{Key: 1, Seq: int64(i + 1), EntryID: int64(life + 1), Count: count, Demand: 1, Want: 1}
				now += time.Millisecond
				pool.applyReport(now, peers.Process{ID: 2, Incarnation: life}, &r, quietMesh(3))
				sent, lives = append(sent, r), append(lives, life)
				for range rapid.IntRange(0, 2).Draw(rt, "late") {
					old := rapid.IntRange(0, len(sent)-1).Draw(rt, "which")
					pool.applyReport(now, peers.Process{ID: 2, Incarnation: lives[old]}, &sent[old], quietMesh(3))
				}
			}
			want += count
		}
		if pool.charged != want {
			rt.Errorf("%d charged, %d admitted", pool.charged, want)
		}
	})
}

func TestReportsOfAnEarlierIncarnationAreIgnored(t *testing.T) {
	l := &Limit{Name: "l", Rate: 0.001, Burst: 100, Hold: HoldAuto, Isolated: 0.5}
	mesh := quietMesh(3)
	pool := newTokenPool(0, l, 0, mesh)
	pool.applyReport(0, peers.Process{ID: 2, Incarnation: 1}, &wire.Report{Key: 1, Seq: 50, EntryID: 1, Count: 40, Want: 1}, mesh)
	pool.applyReport(0, peers.Process{ID: 2, Incarnation: 2}, &wire.Report{Key: 1, Seq: 1, EntryID: 1, Count: 5, Want: 1}, mesh)
	if _, _, ok := pool.applyReport(0, peers.Process{ID: 2, Incarnation: 1}, &wire.Report{Key: 1, Seq: 60, EntryID: 1, Count: 60, Want: 1}, mesh); ok {
		t.Error("a report of a dead incarnation was answered")
	}
	if pool.charged != 45 {
		t.Errorf("charged %d, want 45", pool.charged)
	}
}

func TestKeyMovesOnlyWhenItsHomeFails(t *testing.T) {
	e := engineAmong(10)
	members := e.membership.Load()
	homes, load := make(map[Key]peers.ID), make(map[peers.ID]int)
	for k := range Key(10_000) {
		homes[k] = members.reachableHome(k, 0).ID
		load[homes[k]]++
	}
	for id, n := range load {
		if n < 800 || n > 1200 {
			t.Errorf("node %d is home of %d keys of 10,000", id, n)
		}
	}
	all := aliveMembers(10)
	all[2].State = Failed
	e.SetMembers(0, all)
	members = e.membership.Load()
	for k, was := range homes {
		if is := members.reachableHome(k, 0).ID; (is != was && was != 3) || is == 3 {
			t.Fatalf("key %d moved from %d to %d", k, was, is)
		}
	}
}
