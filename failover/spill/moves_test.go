package spill_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

// A node has its home in eu, and can move requests to us.
type node struct {
	moves spill.Moves
	now   time.Time
	us    failover.Region
}

func newNode() *node { return &node{now: start, us: failover.Region{Name: "us", Health: 1}} }

// after returns the gates of eu and us after a time, given the share that eu is fit for.
func (n *node) after(d time.Duration, level float64) (eu, us *spill.Gate) {
	n.now = n.now.Add(d)
	gates, _ := n.moves.Update(n.now, spill.Situation{
		Regions:        []failover.Region{{Name: "eu", Health: level}, n.us},
		Split:          &failover.RegionSplit{Levels: []float64{level, 1}, Shares: []float64{level, 1 - level}},
		Home:           "eu",
		HasAlternative: true,
		HasTraffic:     true,
	})
	return &gates[0], &gates[1]
}

func TestRequestsForTheHomeRegionCountAsMovedOnlyAfterTheirReturn(t *testing.T) {
	t.Parallel()
	n := newNode()
	for i, step := range []struct {
		after time.Duration
		level float64
		want  bool
	}{
		{0, 1, false},
		{time.Second, 0.7, false},
		{time.Second, 0, false},
		{time.Second, 1, true},
		{59 * time.Second, 1, true},
		{2 * time.Second, 1, false},
	} {
		if eu, us := n.after(step.after, step.level); eu.GetsMoved != step.want || !us.GetsMoved {
			t.Errorf("step %d: eu gets moved requests: %t, us: %t; want %t and true", i, eu.GetsMoved, us.GetsMoved, step.want)
		}
	}
}

// moveWithErrors moves requests to us for ten seconds. Every second request fails, and comes from failingClient(i). The
// result is the number of refusals.
func (n *node) moveWithErrors(failingClient func(i uint64) uint64) (refused int) {
	for i := range uint64(1000) {
		_, us := n.after(10*time.Millisecond, 0)
		slot, ok := us.Admit(n.now, spill.Normal)
		if !ok {
			refused++
			continue
		}
		client := i % 5
		result := spill.Sample{Outcome: spill.Served, Waited: 10 * time.Millisecond, Usual: evenly(usual)}
		if i%2 == 0 {
			client = failingClient(i)
			result.Outcome = spill.Failed
		}
		slot.Release(n.now, client, result)
	}
	return refused
}

func anyClient(i uint64) uint64 { return i % 5 }

func TestTheErrorsOfOneClientDoNotLowerALimit(t *testing.T) {
	t.Parallel()
	if refused := newNode().moveWithErrors(anyClient); refused == 0 {
		t.Error("the errors of all clients cause no refusal")
	}
	const loop = 99
	if refused := newNode().moveWithErrors(func(uint64) uint64 { return loop }); refused > 0 {
		t.Errorf("the errors of one client cause %d refusals", refused)
	}
}

func TestARegionThatIsFailingWithErrorsHasNoLimit(t *testing.T) {
	t.Parallel()
	n := newNode()
	n.us.Fault = failover.FaultErrors
	if refused := n.moveWithErrors(anyClient); refused > 0 {
		t.Errorf("%d requests are refused", refused)
	}
}

func TestALimitThatErrorsHaveLoweredOpensAfterTheRegionsOutage(t *testing.T) {
	t.Parallel()
	n := newNode()
	n.us.Health = 0
	if refused := n.moveWithErrors(anyClient); refused == 0 {
		t.Fatal("a last resort has no limit")
	}
	n.us.Health = 1
	_, us := n.after(time.Millisecond, 0)
	for i := range 100 {
		if _, ok := us.Admit(n.now, spill.Low); !ok {
			t.Fatalf("request %d after the outage is refused", i)
		}
	}
}
