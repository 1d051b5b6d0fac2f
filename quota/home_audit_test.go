package quota

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

func TestOvershootIsCounted(t *testing.T) {
	l := &Limit{Name: "l", Rate: 100, Burst: 50, Hold: HoldAuto, Isolated: 0.5}
	for _, tt := range []struct {
		name     string
		admitted []int64 // by one node, in each half second
		beyond   float64
	}{
		{"nothing", []int64{0, 0, 0}, 0},
		{"rate", []int64{0, 50, 50, 50, 50}, 0},
		{"burst and rate", []int64{0, 100, 50, 50}, 0},
		{"a moment too much", []int64{0, 130, 50, 50}, 30},
		{"always twice as much", []int64{0, 100, 100, 100, 100}, 150},
		{"too much, then less", []int64{0, 130, 0, 100}, 30},
	} {
		mesh := quietMesh(3)
		pool := newTokenPool(0, l, 0, mesh)
		count := int64(0)
		for i, n := range tt.admitted {
			count += n
			pool.applyReport(time.Duration(i)*500*time.Millisecond, peers.Process{ID: 2, Incarnation: 1}, &wire.Report{Key: 1, Seq: int64(i + 1), EntryID: 1, Count: count, Demand: 100, Want: 1}, mesh)
		}
		if got := mesh.audit.overshoot[l.id()]; got < tt.beyond-0.1 || got > tt.beyond+0.1 {
			t.Errorf("%s: %v beyond the limit, want %v", tt.name, got, tt.beyond)
		}
		if a := mesh.audit.ages; a.Count != uint64(len(tt.admitted)-1) || a.UpTo[1] != 0 || a.UpTo[2] != a.Count {
			t.Errorf("%s: ages %+v, want all of half a second", tt.name, a)
		}
	}
}

func TestAgesIncludeNodesThatWereSilent(t *testing.T) {
	mesh := quietMesh(3)
	pool := newTokenPool(0, &Limit{Name: "l", Rate: 100, Burst: 50, Isolated: 0.5}, 0, mesh)
	for i, at := range []time.Duration{0, time.Second, 10 * time.Second} {
		pool.applyReport(at, peers.Process{ID: 2, Incarnation: 1}, &wire.Report{Key: 1, Seq: int64(i + 1), EntryID: 1, Demand: 100, Want: 1}, mesh)
	}
	if a := mesh.audit.ages; a.Count != 2 || a.UpTo[len(a.UpTo)-1] != 1 || a.Sum != 10*time.Second {
		t.Errorf("ages %+v, want one of a second and one of nine", a)
	}
}
