package quota_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// call sends a call to a node, and returns the decision as soon as there is one.
func (m *mesh) call(node int, a quota.Cost, cost int64) quota.Decision {
	a.Charge, a.Amount = quota.ChargeCall, cost
	d := m.take(node, a)
	for ticket, decided := d.Ticket, d.Verdict != quota.Wait; !decided; d, decided = m.answer(node, ticket) {
		m.step()
	}
	return d
}

type callStep struct {
	cost      int64
	want      quota.Verdict
	remaining int64
}

func TestCallsGetTheSameAnswersAtEveryNode(t *testing.T) {
	const allow, deny = quota.Allow, quota.Deny
	for name, steps := range map[string][]callStep{
		"most of the limit":     {{90, allow, 10}, {10, allow, 0}, {1, deny, 0}},
		"all of the limit":      {{100, allow, 0}, {0, allow, 0}, {1, deny, 0}, {0, deny, 0}},
		"asking changes none":   {{0, allow, 100}, {60, allow, 40}, {0, allow, 40}, {40, allow, 0}},
		"a charge beyond it":    {{0, allow, 100}, {60, allow, 40}, {60, deny, 0}, {0, deny, 0}, {1, deny, 0}, {2, deny, 0}},
		"a charge without ask":  {{5000, deny, 0}, {0, deny, 0}, {1, deny, 0}},
		"a refund":              {{60, allow, 40}, {60, deny, 0}, {-50, allow, 30}, {30, allow, 0}},
		"a refund beyond usage": {{10, allow, 90}, {-50, allow, 100}},
	} {
		for _, nodes := range []int{1, 3} {
			for first := range nodes {
				t.Run(fmt.Sprintf("%s, from node %d of %d", name, first, nodes), func(t *testing.T) {
					l := rate("l", 100.0/3600, 100)
					m := newMesh(t, nodes, l)
					for i, step := range steps {
						if d := m.call((first+i)%nodes, ask(l, "acme"), step.cost); d.Verdict != step.want || d.Remaining != step.remaining {
							t.Errorf("step %d: %v with %d left, want %+v", i, d.Verdict, d.Remaining, step)
						}
					}
				})
			}
		}
	}
}

func TestAClientThatCallsTooFastStillGetsItsRate(t *testing.T) {
	const seconds = 20
	for _, cost := range []int64{1, 10} {
		for _, local := range []bool{false, true} {
			l := rate("l", 20, 20)
			l.Local = local
			m := newMesh(t, 3, l)
			admitted := int64(0)
			for end := m.now + seconds*time.Second; m.now < end; m.run(10 * ms) {
				if m.call(1, ask(l, "acme"), cost).Verdict == quota.Allow {
					admitted += cost
				}
			}
			if admitted < 20*seconds*9/10 || admitted > 20*seconds+20 {
				t.Errorf("cost %d, local %v: %d tokens in %d s at 20/s", cost, local, admitted, seconds)
			}
		}
	}
}

func TestARejectedCallIsAllowedAfterRetryAfter(t *testing.T) {
	for _, cost := range []int64{1, 3, 10} {
		l := rate("l", 2, 10)
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		m.call(0, a, 10)
		d := m.call(1, a, cost)
		if d.Verdict != quota.Deny {
			t.Fatalf("cost %d: %v from an empty bucket", cost, d.Verdict)
		}
		m.run(d.RetryAfter + ms)
		if m.call(2, a, cost).Verdict != quota.Allow {
			t.Errorf("cost %d: still rejected after %v", cost, d.RetryAfter)
		}
	}
}

func TestAChargeBeyondALargeLimitEndsItsLeases(t *testing.T) {
	l := rate("l", 1000, 60_000)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	plain := a
	plain.Charge, plain.Amount = quota.ChargeCall, 1
	m.load(time.Second, each(500), plain) // enough calls for leases
	m.call(1, a, 100_000)
	m.run(200 * ms)
	for i := range 90 {
		m.run(10 * ms)
		if m.call(i%3, a, 1).Verdict != quota.Deny {
			t.Fatalf("call %d is allowed", i)
		}
	}
}

func TestARepeatedCallIsChargedOnce(t *testing.T) {
	l := rate("l", 100.0/3600, 100)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	node := m.notHome(a)
	a.Charge, a.Amount = quota.ChargeCall, 30
	if d := m.take(node, a); d.Verdict != quota.Wait {
		t.Fatalf("%v without asking the home", d.Verdict)
	}
	for len(m.inFlight) == 0 {
		m.step()
	}
	m.inFlight = append(m.inFlight, slices.Clone(m.inFlight)...)
	m.run(100 * ms)
	if m.call(node, a, 0).Remaining != 70 {
		t.Errorf("%d tokens are left, want 70", m.call(node, a, 0).Remaining)
	}
}

func TestChargesCountWhenTheHomeCannotBeAsked(t *testing.T) {
	l := rate("l", 100.0/3600, 100)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	node := m.notHome(a)
	m.loss = 1
	if d := m.call(node, a, 60); d.Verdict != quota.Allow {
		t.Errorf("60 of 100: %v", d.Verdict)
	}
	m.loss = 0
	m.run(time.Second)
	if d := m.call(node, a, 60); d.Verdict != quota.Deny {
		t.Errorf("60 more: %v", d.Verdict)
	}
	m.run(time.Second)
	for i := range 3 {
		if d := m.call(i, a, 5); d.Verdict != quota.Deny {
			t.Errorf("5 more at node %d: %v", i, d.Verdict)
		}
	}
}

func TestAFloodOfCallsGetsTheRateOfTheLimit(t *testing.T) {
	for _, loss := range []float64{0, 0.05} {
		l := rate("l", 50, 50)
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		m.loss, a.Charge, a.Amount = loss, quota.ChargeCall, 1
		const want = 50 + 10*50
		if got := len(m.load(10*time.Second, each(1000), a)); got < want*8/10 || got > want*11/10 {
			t.Errorf("with a loss of %v: %d calls are allowed, want about %d", loss, got, want)
		}
	}
}

func TestALargeLimitIsExactWhileItGetsFewCalls(t *testing.T) {
	l := rate("l", 500, 500)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	m.call(0, a, 5000)
	for node := range 3 {
		if d := m.call(node, a, 1); d.Verdict != quota.Deny {
			t.Errorf("node %d: %v with %d left, after a charge beyond the limit", node, d.Verdict, d.Remaining)
		}
	}
}

func TestALargeLimitWithManyCallsIsDecidedByLeases(t *testing.T) {
	l := rate("l", 1000, 1000)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	a.Charge, a.Amount = quota.ChargeCall, 1
	const want = 1000 + 5*1000
	if got := len(m.load(5*time.Second, each(1000), a)); got < want*9/10 || got > want*11/10 {
		t.Errorf("%d calls are allowed, want about %d", got, want)
	}
	m.load(2*time.Second, each(200), a)
	if d := m.take(m.notHome(a), a); d.Verdict != quota.Allow {
		t.Errorf("%v, want a decision without the home", d.Verdict)
	}
}

func TestCallsCountOnceIfTheHomeIsFurtherThanTheyMayWait(t *testing.T) {
	l := rate("l", 100.0/3600, 100)
	l.Hold = 10 * ms
	m := newMesh(t, 3, l)
	m.delay = func(*rand.Rand) time.Duration { return 20 * ms }
	a := ask(l, "acme")
	for range 10 {
		m.call(m.notHome(a), a, 4)
		m.run(300 * ms)
	}
	m.run(5 * time.Second) // until unused leases are back
	// The first call may count twice, because the round trip has not been measured yet.
	if left := m.call(m.home(a), a, 0).Remaining; left < 56 || left > 60 {
		t.Errorf("%d tokens are left, want 60", left)
	}
}

func TestAFloodOfCallsLeavesAHomeRoomForOtherLimits(t *testing.T) {
	flooded, other := rate("flooded", 1e6, 1e6), rate("other", 1, 10)
	m := newMesh(t, 8, flooded, other)
	call := ask(flooded, "acme")
	home := m.home(call)
	var requests []quota.Cost // the first request of a key of such a small limit needs its home
	for i := 0; len(requests) < 5; i++ {
		if a := ask(other, fmt.Sprint(i)); m.home(a) == home {
			a.Amount = 5
			requests = append(requests, a)
		}
	}
	call.Charge, call.Amount = quota.ChargeCall, 2
	m.load(time.Second, each(4000), call)
	for _, a := range requests {
		node := (home + 1) % len(m.engines)
		d := m.take(node, a)
		if d.Verdict != quota.Wait {
			t.Fatalf("%v without asking the home", d.Verdict)
		}
		m.load(100*ms, each(4000), call)
		if _, ok := m.answer(node, d.Ticket); !ok {
			t.Error("the home has not answered after 100 ms")
		}
	}
}

func TestAskingFirstAndChargingLaterGetsTheRateOfTheLimit(t *testing.T) {
	for name, test := range map[string]struct {
		before, after int64 // the costs of the calls before the request and after the response
		charge        quota.Charge
		concurrent    int
	}{
		"a cost of 1":            {0, 1, quota.ChargeCall, 1},
		"concurrent requests":    {0, 1, quota.ChargeCallAlways, 4},
		"a larger cost":          {0, 4, quota.ChargeCallAlways, 1},
		"both calls have a cost": {1, 4, quota.ChargeCallAlways, 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := rate("l", 2, 20)
			m := newMesh(t, 3, l)
			a, used := ask(l, "acme"), int64(0)
			charge := a
			charge.Charge, charge.Amount = test.charge, test.after
			for end := m.now + 30*time.Second; m.now < end; m.run(50 * ms) {
				admitted := 0
				for range test.concurrent {
					if m.call(0, a, test.before).Verdict == quota.Allow {
						admitted++
					}
				}
				for range admitted {
					m.take(1, charge)
				}
				used += int64(admitted) * (test.before + test.after)
			}
			if want := int64(20 + 2*30); used < want*9/10 || used > want*11/10 {
				t.Errorf("%d tokens are used, want about %d", used, want)
			}
		})
	}
}
