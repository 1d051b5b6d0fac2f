package budget_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/failover"
)

const (
	mebibyte  = 1 << 20
	nodeLimit = 250 * mebibyte
)

// meteredNode is a budget with a simulated heap.
type meteredNode struct {
	*budget.Budget
	meter       *budget.Meter
	collections uint64
}

// startMetered returns a node that has published a table, and then has a live heap of that many MiB.
func startMetered(live int64) *meteredNode {
	n := &meteredNode{Budget: budget.New(1, new(atomic.Int64), 0)}
	n.meter = budget.NewMeter(n.Budget, nodeLimit)
	n.publish(2 * live)
	n.collect(live)
	return n
}

func (n *meteredNode) publish(allocated int64) {
	n.meter.ObserveNewTable(budget.Heap{Allocated: allocated * mebibyte, Collections: n.collections})
}

func (n *meteredNode) collect(live int64) {
	n.collections++
	n.meter.ObserveHeap(budget.Heap{Live: live * mebibyte, Allocated: live * mebibyte, Collections: n.collections})
}

func (n *meteredNode) expect(t *testing.T, when string, used, limit int64) {
	t.Helper()
	if n.Used() != used*mebibyte || n.Limit() != limit*mebibyte {
		t.Errorf("%s: %d of %d MiB are in use, want %d of %d", when, n.Used()/mebibyte, n.Limit()/mebibyte, used, limit)
	}
}

func TestARouteTableShrinksTheBudgetAndDoesNotFillIt(t *testing.T) {
	for table, limit := range map[int64]int64{10: 200, 100: 125, 200: 50, 400: 50} {
		n := startMetered(table)
		n.collect(table + 10)
		n.expect(t, "idle", 0, limit)
		n.publish(table + 20)
		n.collect(10)
		n.expect(t, "after the table was replaced by a small table", 0, 200)
	}
}

func TestUnreservedMemoryCausesRejectionsBelowTheLimit(t *testing.T) {
	for _, table := range []int64{10, 100, 150} {
		n := startMetered(table)
		live := table
		for ; n.Admits(failover.Normal); live++ {
			n.collect(live)
		}
		if live*mebibyte > nodeLimit*95/100 || live*mebibyte < nodeLimit*3/4 || !n.meter.MayBeTooHigh() {
			t.Errorf("with a table of %d MiB, rejections begin at %d MiB", table, live)
		}
		n.collect(table)
		if n.Used() != 0 || n.meter.MayBeTooHigh() {
			t.Errorf("with a table of %d MiB, %d bytes are in use after the memory was freed", table, n.Used())
		}
	}
}

func TestReservedMemoryCountsOnceAndSocketsCountBesides(t *testing.T) {
	n := startMetered(5)
	n.Add(100 * mebibyte)
	n.collect(105)
	n.expect(t, "with reservations", 100, 200)
	n.meter.ObserveSockets(30 * mebibyte)
	n.expect(t, "with sockets", 130, 200)
	n.Add(-100 * mebibyte)
	for range 2 {
		n.meter.ObserveHeap(budget.Heap{Live: 105 * mebibyte, Allocated: 105 * mebibyte, Collections: n.collections})
	}
	n.expect(t, "before the next collection", 30, 200)
}

func TestATableThatIsPublishedUnderLoadIsToldApartFromTheLoad(t *testing.T) {
	n := startMetered(10)
	n.Add(90 * mebibyte) // an estimate for 30 MiB
	n.publish(200)
	n.collect(130)
	n.expect(t, "under load", 90, 185)
	n.Add(-90 * mebibyte)
	n.collect(100)
	n.collect(100)
	n.expect(t, "idle", 0, 125)
}

func TestACollectionIsDueBeforeNewObjectsCanFillTheBudget(t *testing.T) {
	n := startMetered(10)
	n.collect(125)
	for allocated, want := range map[int64]bool{150: false, 190: true} {
		if got := n.meter.MayBeTooLow(budget.Heap{Live: 125 * mebibyte, Allocated: allocated * mebibyte}); got != want {
			t.Errorf("with %d MiB: got %v, want %v", allocated, got, want)
		}
	}
}

func TestMemoryThatStaysEndsUpOutsideTheBudget(t *testing.T) {
	n := startMetered(10)
	n.collect(170)
	n.expect(t, "at first", 144, 200)
	for range 40 {
		n.collect(170)
	}
	n.expect(t, "later", 0, 66)
	for range 40 {
		n.collect(240)
	}
	if n.Admits(failover.Normal) {
		t.Error("requests are admitted although the node is close to its limit")
	}
}

func TestSocketBuffersHoldBackOnlyWorkThatCouldAddToThem(t *testing.T) {
	n := startMetered(5)
	n.meter.ObserveSockets(3 * nodeLimit)
	since := n.Now()
	if !n.AdmitsRefusable(failover.Low) || n.IsCrowded() || n.IsExhausted() || n.ShouldWait(since) {
		t.Error("small requests or new connections are held back")
	}
	var download budget.Account
	download.Open(n.Budget)
	if download.Take(1, failover.Critical) || n.Admits(failover.Critical) || n.Excess() == 0 {
		t.Error("the socket buffers do not count")
	}
	waited := time.Duration(0)
	for ; n.ShouldWaitForSockets(since) && waited < time.Minute; waited += 100 * time.Millisecond {
		n.Tick(100 * time.Millisecond)
	}
	if waited != 3*time.Second {
		t.Errorf("a request that needs room for sockets waits for %v, want 3s", waited)
	}
	n.Add(190 * mebibyte)
	if n.AdmitsRefusable(failover.Normal) || !n.ShouldWait(n.Now()) {
		t.Error("small requests do not wait although the process is short of memory")
	}
}
