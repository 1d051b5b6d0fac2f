package quota_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// decide returns a node's final decision on an ask, in the middle of a month. The ledger does not count the request.
func (c *cluster) decide(p *process, a quota.Cost) quota.Decision {
	d := p.engine.Take(c.now, []quota.Cost{a})
	c.wake(p, c.now)
	if d.Verdict == quota.Wait {
		p.waiting[d.Ticket] = func(bool) {}
		c.run(time.Second)
		d = p.lastResolved
	}
	billing.Cycle{}.Complete(&d, time.Date(2028, 2, 15, 0, 0, 0, 0, time.UTC))
	return d
}

func TestOnlyTheLedgerEndsAMonth(t *testing.T) {
	for name, test := range map[string]struct {
		charge   quota.Charge
		cost     int64
		reserves bool
	}{
		"requests":       {charge: quota.ChargeIfLeft, cost: 1},
		"calls of Envoy": {charge: quota.ChargeCall, cost: 1},
		"reservations":   {charge: quota.ChargeReservation, cost: 40, reserves: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := monthly("calls", float64(3*test.cost))
			l.Reserves = test.reserves
			c := newCluster(l)
			a := withCost(homedAt(t, l, 0), test.charge, test.cost)
			for _, p := range c.nodes {
				if d := c.decide(p, a); d.Verdict != quota.Allow {
					t.Fatalf("node %d has rejected one of three requests", p.index)
				}
				if test.reserves { // only the ledger may know that the request is not final
					c.decide(p, withCost(a, quota.ChargeCallAlways, 0))
				}
			}
			for _, step := range []struct {
				counted  int64
				isUsedUp bool
			}{{0, false}, {2 * test.cost, false}, {1, true}} {
				c.counts = append(c.counts, count{key: a.Key, amount: step.counted, by: c.nodes[0], at: c.now})
				c.run(5 * time.Second)
				for i := range 6 { // a node can decide its second request by the answer to its first
					d := c.decide(c.nodes[i/2], a)
					isShort := d.RetryAfter <= 10*time.Second
					if d.Verdict != quota.Deny || d.IsMonthUsedUp() != step.isUsedUp || isShort == step.isUsedUp {
						t.Errorf("after %+v, node %d decides %v for %v", step, i/2, d.Verdict, d.RetryAfter)
					}
				}
			}
		})
	}
}

func TestAShortWaitAtTheEndOfAMonthIsNoUsedUpMonth(t *testing.T) {
	d := quota.Decision{Verdict: quota.Deny, Limit: monthly("calls", 2), RetryAfter: 2 * time.Second}
	billing.Cycle{}.Complete(&d, time.Date(2028, 2, 29, 23, 59, 59, 0, time.UTC))
	if d.IsMonthUsedUp() {
		t.Errorf("%+v says that the month is used up", d)
	}
}

func TestALostRefundReturnsEvenIfNoRequestWasBilled(t *testing.T) {
	l := monthly("calls", 1)
	c, a := newCluster(l), homedAt(t, l, 0)
	c.decide(c.nodes[1], a) // it fails, and its refund is lost
	c.run(10 * time.Minute)
	if got := c.sendInTurn(a, 10); got != 1 {
		t.Errorf("%d requests were admitted, want 1", got)
	}
}

// The tenants send a few requests during a fault, and ask for the rest of their quota soon afterwards. The last requests
// may have to wait until the pool is reconciled.
func TestATenantGetsItsWholeQuotaSoonAfterAFault(t *testing.T) {
	const amount = 41
	faults := map[string]func(*cluster){
		"a pause of 2 s": func(c *cluster) { c.pause(c.nodes[0], 2*time.Second) },
		"a pause of 5 s": func(c *cluster) { c.pause(c.nodes[0], 5*time.Second) },
		"a pause that ends as gossip finds it": func(c *cluster) {
			c.announce(c.nodes[0], quota.Failed, 4800*ms, 4810*ms)
			c.pause(c.nodes[0], 5*time.Second)
			c.announce(c.nodes[0], quota.Alive, 0, 10*ms)
		},
		"a restart": func(c *cluster) {
			c.stop(c.nodes[0])
			c.start(0)
		},
	}
	for name, fault := range faults {
		for _, spansContinents := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", regions: ", spansContinents), func(t *testing.T) {
				l := monthly("calls", amount)
				c := &cluster{rng: newRand(1), limits: []*quota.Limit{l}, far: 35 * ms, spansContinents: spansContinents}
				for i := range 3 {
					c.start(i)
				}
				c.run(40 * time.Second)
				served := make([]int, 200)
				send := func(tenant int, p *process) {
					c.take(p, ask(l, fmt.Sprint(tenant)), func(allowed bool) {
						if allowed {
							served[tenant]++
						}
					})
				}
				for tenant := range served {
					for range 6 {
						c.after(c.upTo(8*time.Second), func() { send(tenant, c.nodes[1+c.rng.IntN(2)]) })
					}
				}
				c.run(2 * time.Second)
				fault(c)
				c.run(15 * time.Second)
				for range 140 { // until 50 s after the fault
					for tenant := range served {
						send(tenant, c.anyNode())
					}
					c.run(250 * ms)
				}
				for tenant, got := range served {
					if got < amount || got > amount+amount/10 {
						t.Errorf("tenant %d got %d requests, want %d", tenant, got, amount)
					}
				}
			})
		}
	}
}

func TestSlowResponsesDoNotRenewAMonthlyQuota(t *testing.T) {
	const amount = 50
	for hasFault, most := range map[bool]int{false: amount, true: amount + amount/10} {
		l := monthly("calls", amount)
		c, a := newCluster(l), homedAt(t, l, 0)
		c.responseTime = 5 * time.Minute
		c.run(time.Minute)
		got := c.sendInTurn(a, amount+10)
		if hasFault {
			c.stop(c.nodes[2])
			c.start(2)
		}
		for range 4 {
			c.run(30 * time.Second)
			got += c.sendInTurn(a, 20)
		}
		if got < amount || got > most {
			t.Errorf("with a fault: %t, %d requests were admitted, want %d to %d", hasFault, got, amount, most)
		}
	}
}

// The home hears of the last request before a reset only afterwards, and charges it to the new count.
func TestATenantGetsItsWholeQuotaSoonAfterAReset(t *testing.T) {
	const amount = 10
	for node := range 3 {
		l := monthly("calls", amount)
		c, a := newCluster(l), homedAt(t, l, 0)
		c.run(time.Minute)
		for c.take(c.nodes[node], a, func(bool) {}); len(c.nodes[node].waiting) > 0; {
			c.run(ms)
		}
		c.run(ms)
		reset := c.nodes[0].engine.NewReset(c.wallTime(), l, a.Key)
		c.counts = nil // the ledger begins a new count
		for _, p := range c.nodes {
			p.engine.MergeRecord(c.now, c.wallTime(), reset)
		}
		c.run(3 * time.Second)
		got := c.sendInTurn(a, 2*amount)
		c.run(25 * time.Second)
		if got += c.sendInTurn(a, amount); got != amount {
			t.Errorf("after a request at node %d and a reset, %d requests were admitted, want %d", node, got, amount)
		}
	}
}
