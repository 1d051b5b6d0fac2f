package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// lose cuts off all nodes but the first ones, and marks them as failed there.
func (m *mesh) lose(survivors int) {
	m.cut = func(from, to int) bool { return from >= survivors || to >= survivors }
	for i := range survivors {
		m.members(i, func(j int) quota.MemberState {
			if j >= survivors {
				return quota.Failed
			}
			return quota.Alive
		})
	}
}

func TestOnlyASmallerSideWaitsTenMinutesForTheWholeLimit(t *testing.T) {
	for _, c := range []struct {
		nodes, survivors      int
		reclaimAfter, wholeAt time.Duration
	}{
		{2, 1, 0, time.Minute},
		{3, 1, 0, 10 * time.Minute},
		{3, 2, 3 * time.Minute, 3 * time.Minute},
		{3, 1, 12 * time.Minute, 12 * time.Minute},
	} {
		l := slots(12)
		m := newMeshReclaimingAfter(t, c.reclaimAfter, c.nodes, l)
		m.lose(c.survivors)
		m.run(c.wholeAt - 5*time.Second)
		if got := m.takeAll(0, ask(l, "early")); got == 12 {
			t.Errorf("%+v: all slots are available too early", c)
		}
		m.run(7 * time.Second)
		if got := m.takeAll(0, ask(l, "late")); got != 12 {
			t.Errorf("%+v: got %d slots, want 12", c, got)
		}
	}
}

func TestASecondFaultIsMeasuredAgainstTheNodesThatWereLeft(t *testing.T) {
	l := slots(12)
	m := newMesh(t, 3, l)
	for _, survivors := range []int{2, 1} {
		m.lose(survivors)
		m.run(65 * time.Second)
	}
	if got := m.takeAll(0, ask(l, "acme")); got != 12 {
		t.Errorf("got %d slots, want 12", got)
	}
}
