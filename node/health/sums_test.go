package health

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/meshgw/meshgw/failover"
)

func manyLoads(n int) []failover.Load {
	loads := make([]failover.Load, n)
	for i := range loads {
		loads[i] = failover.Load{Upstream: fmt.Sprintf("service-%04d", i), Headroom: 1000, Wanted: float64(i % 2)}
	}
	return loads
}

func TestASumTravelsInPacketsAndIsWithdrawnWhole(t *testing.T) {
	a, b := New("a", 1, "eu"), New("b", 1, "eu")
	for _, size := range []int{1000, 20, 300} {
		a.SetSum(manyLoads(size))
		for data, oversized := a.Changes(1250); data != nil || oversized; data, oversized = a.Changes(1250) {
			if oversized {
				t.Fatal("a part does not fit into a packet")
			}
			if err := b.Merge(data); err != nil {
				t.Fatal(err)
			}
		}
		if got := b.Of("a").Sum; len(got.Loads) != size || got.Incarnation != 1 {
			t.Errorf("b knows %d loads of incarnation %d, want %d of 1", len(got.Loads), got.Incarnation, size)
		}
	}
	before := a.Digest()
	calm := manyLoads(300)
	calm[7].Headroom += 100
	a.SetSum(calm)
	if !bytes.Equal(a.Digest(), before) {
		t.Error("a tenth more is news")
	}
	a.SetSum(nil)
	exchange(t, a, b)
	if _, known := b.byNode["a"]; known {
		t.Errorf("b holds %+v, which was withdrawn", b.Of("a").Sum)
	}
}

func TestARestartedReporterLeavesNothingOfItsFormerSum(t *testing.T) {
	former, b := New("a", 1, "eu"), New("b", 1, "eu")
	former.SetSum(manyLoads(500))
	exchange(t, former, b)
	a := New("a", 2, "eu")
	exchange(t, b, a)
	a.SetSum(manyLoads(100))
	exchange(t, a, b)
	if got := b.Of("a").Sum; len(got.Loads) != 100 || got.Incarnation != 2 {
		t.Errorf("b knows %d loads of incarnation %d, want 100 of 2", len(got.Loads), got.Incarnation)
	}
	if entries, _ := b.Size(); entries > 5 {
		t.Errorf("b holds %d parts", entries)
	}
	b.DeleteNode("a")
	if entries, _ := b.Size(); entries != 0 || len(b.byNode) != 0 {
		t.Errorf("%d entries are left of a deleted node", entries)
	}
}
