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

	hasGateways bool // the gateways of us decide
	hasGuests   bool // other nodes publish that they move requests to eu
}

func newNode() *node { return &node{now: start, us: failover.Region{Name: "us", Health: 1}} }

// after returns the gates of eu and us after a time, given the share that eu is fit for.
func (n *node) after(d time.Duration, level float64) (eu, us *spill.Gate) {
	n.now = n.now.Add(d)
	gates, _ := n.moves.Update(n.now, spill.Situation{
		Regions:             []failover.Region{{Name: "eu", Health: level, HasGuests: n.hasGuests}, n.us},
		Split:               &failover.RegionSplit{Levels: []float64{level, 1}, Shares: []float64{level, 1 - level}},
		Home:                "eu",
		HasLimitingGateways: n.hasGateways,
		HasAlternative:      true,
		HasTraffic:          true,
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

// refusals sends a request every 10 ms for five seconds, and returns how many the gate has refused. Only the first
// request gets a response, so the others form a queue.
func (n *node) refusals(gate *spill.Gate, claim spill.Claim) (refused int) {
	for i := range 500 {
		n.now = n.now.Add(10 * time.Millisecond)
		slot, ok := gate.Admit(n.now, spill.Source{Route: "shop"}, claim)
		if !ok {
			refused++
		} else if i == 0 {
			slot.Release(n.now, time.Millisecond, spill.Served)
		}
	}
	return refused
}

func TestWhoLimitsTheRequestsForAnotherRegion(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		edit      func(*node)
		isLimited bool
	}{
		"this node connects to the endpoints": {func(*node) {}, true},
		"it is the last resort":               {func(n *node) { n.us.Health = 0 }, true},
		"its gateways decide":                 {func(n *node) { n.hasGateways = true }, false},
		"it is failing with errors":           {func(n *node) { n.us.Fault = failover.FaultErrors }, false},
	} {
		n := newNode()
		tt.edit(n)
		_, us := n.after(0, 0)
		if refused := n.refusals(us, us.Claim(spill.Normal)); (refused > 0) != tt.isLimited {
			t.Errorf("%s: %d requests are refused", name, refused)
		}
	}
}

func TestReturningRequestsAreLimitedOnlyIfTheirRegionTakesNoOthers(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		isPublished bool
		other       spill.Claim
		isLimited   bool
	}{
		"no other requests":            {isLimited: true},
		"another node's returning one": {other: spill.Claim{Rank: spill.Normal, IsReturning: true}, isLimited: true},
		"a probe":                      {other: spill.Claim{Rank: spill.Probe}, isLimited: true},
		"a moved request":              {other: spill.Claim{Rank: spill.Low}},
		"direct requests":              {isPublished: true},
	} {
		n := newNode()
		n.hasGuests = tt.isPublished
		n.after(0, 0)
		eu, _ := n.after(time.Second, 1)
		eu.Admit(n.now.Add(time.Second), spill.Source{Route: "other"}, tt.other)
		if refused := n.refusals(eu, eu.Claim(spill.Normal)); (refused > 0) != tt.isLimited {
			t.Errorf("%s: %d returning requests are refused", name, refused)
		}
	}
}
