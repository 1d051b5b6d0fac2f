package quota_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// Each request costs many tokens, which are known when it has ended. Over time the limit holds, wherever requests go.
func TestCostsThatAreChargedAfterwardsHoldTheLimit(t *testing.T) {
	const cost, took, length = 300, 200 * ms, 30 * time.Second
	for name, l := range map[string]*quota.Limit{
		"per second": rate("l", 1000, 5000),
		"per minute": rate("l", 60_000.0/60, 60_000),
		"no waiting": {Name: "l", Rate: 1000, Burst: 1000, Isolated: 0.5},
	} {
		for _, spread := range []func(int) float64{each(10), only(1, 30)} {
			t.Run(fmt.Sprintf("%s, %v/s at the first node", name, spread(0)), func(t *testing.T) {
				m := newMesh(t, 3, l)
				before, after := ask(l, "acme"), ask(l, "acme")
				before.Charge, after.Charge, after.Amount = quota.ChargeNothing, quota.ChargeAlways, cost
				charged := 0
				type request struct {
					node int
					ends time.Duration
				}
				var running []request
				for end := m.now + length; m.now < end; {
					m.step()
					running = slices.DeleteFunc(running, func(r request) bool {
						if m.now < r.ends {
							return false
						}
						m.take(r.node, after)
						charged += cost
						return true
					})
					for i := range m.engines {
						if m.rng.Float64() < spread(i)/1000 && m.take(i, before).Verdict == quota.Allow {
							running = append(running, request{i, m.now + took})
						}
					}
				}
				most := l.Burst + l.Rate*length.Seconds()
				if late := 30 * (took + 500*ms).Seconds() * cost; float64(charged) > most+late || float64(charged) < 0.9*min(most, 30*cost*length.Seconds()) {
					t.Errorf("%d tokens in %v, the limit is %.0f", charged, length, most)
				}
			})
		}
	}
}

func TestWhatIsGivenBackCanBeUsedAgain(t *testing.T) {
	l := rate("l", 1.0/3600, 100)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	a.Amount = 60
	take := func(charge quota.Charge, cost int64) quota.Verdict {
		a.Charge, a.Amount = charge, cost
		d := m.take(1, a)
		m.run(time.Second)
		if d.Verdict == quota.Wait {
			d, _ = m.answer(1, d.Ticket)
		}
		return d.Verdict
	}
	for i, step := range []struct {
		charge quota.Charge
		cost   int64
		want   quota.Verdict
	}{
		{quota.ChargeIfLeft, 60, quota.Allow},
		{quota.ChargeIfLeft, 60, quota.Deny},
		{quota.ChargeBack, 20, quota.Allow},
		{quota.ChargeIfLeft, 60, quota.Allow}, // of which 20 were given back
		{quota.ChargeNothing, 0, quota.Deny},
		{quota.ChargeAlways, 50, quota.Allow},
		{quota.ChargeNothing, 0, quota.Deny},
	} {
		if got := take(step.charge, step.cost); got != step.want {
			t.Errorf("step %d: %v, want %v", i, got, step.want)
		}
	}
}
