package quota_test

import (
	"fmt"
	"math"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/quota"
)

// A loneNode is a mesh of one node with a ledger, and one client that waits for each response.
type loneNode struct {
	now    time.Duration
	engine *quota.Engine
	ask    quota.Cost
	out    quota.Output

	settlesAt []time.Duration // when the ledger gets each request that it lacks
	settled   int64
	raised    *quota.Limit
}

func newLoneNode(l *quota.Limit) *loneNode {
	n := &loneNode{engine: lonely(l, 1, 1), ask: ask(l, "acme")}
	n.engine.UseLedger(n)
	n.engine.NewRecords(0, n.wallTime(), 0, 1, nil)
	return n
}

func (n *loneNode) wallTime() time.Time { return time.Unix(1e9, 0).Add(n.now) }

func (n *loneNode) Used(quota.Key) (int64, bool) { return n.settled, n.settled > 0 }

func (n *loneNode) LatestUse(quota.Key) int64 { return n.settled + int64(len(n.settlesAt)) }

func (n *loneNode) LimitOf(_ quota.Key, l *quota.Limit) *quota.Limit {
	if n.raised != nil {
		return n.raised
	}
	return l
}

func (n *loneNode) run(d time.Duration) (resolved []quota.Resolved) {
	for end := n.now + d; n.now < end; {
		next := n.engine.Poll(n.now, &n.out)
		resolved = append(resolved, n.out.Resolved...)
		n.now = min(max(next, n.now+ms/20), end)
		for len(n.settlesAt) > 0 && n.settlesAt[0] <= n.now {
			n.settlesAt = n.settlesAt[1:]
			n.settled++
		}
	}
	return resolved
}

// send sends a request, which the ledger gets after lag unless it is refunded.
func (n *loneNode) send(lag time.Duration, isRefunded bool) quota.Decision {
	d := n.engine.Take(n.now, []quota.Cost{n.ask})
	for d.Verdict == quota.Wait {
		for _, r := range n.run(ms) {
			d = r.Decision
		}
	}
	switch {
	case d.Verdict != quota.Allow:
	case isRefunded:
		n.engine.Take(n.now, []quota.Cost{withCost(n.ask, quota.ChargeBack, 1)})
	default:
		n.settlesAt = append(n.settlesAt, n.now+lag)
	}
	return d
}

func (n *loneNode) reset() {
	n.settled = 0
	n.settlesAt = nil
	n.engine.MergeRecord(n.now, n.wallTime(), n.engine.NewReset(n.wallTime(), n.ask.Limit, n.ask.Key))
}

func TestASingleNodeAdmitsExactlyAMonthlyQuota(t *testing.T) {
	amounts := rapid.SampledFrom([]float64{100, 300, 1000, 1500})
	gaps := rapid.SampledFrom([]time.Duration{ms / 10, 30 * ms, 400 * ms, 2 * time.Second, 12 * time.Second})
	lags := rapid.SampledFrom([]time.Duration{3 * time.Second, 2 * time.Minute}) // the second is that of slow responses
	rapid.Check(t, func(t *rapid.T) {
		amount, extra, used := amounts.Draw(t, "quota"), 0.0, 0.0
		lag := lags.Draw(t, "lag")
		n := newLoneNode(monthly("calls", amount))
		send := func(isRefunded bool) (isAllowed bool) {
			d := n.send(lag, isRefunded)
			left := amount + extra - used
			if isAllowed = d.Verdict == quota.Allow; isAllowed != (left > 0) || float64(d.Remaining) != max(0, left-1) {
				t.Fatalf("got %v with %d remaining, when %v requests were left", d.Verdict, d.Remaining, left)
			}
			if isAllowed && !isRefunded {
				used++
			}
			return isAllowed
		}
		edit := func() {
			n.raised = nil
			if extra > 0 {
				n.raised = monthly("calls", amount+extra)
			}
			n.run(time.Second)
		}
		for range rapid.IntRange(1, 8).Draw(t, "steps") {
			gap, isRefunded := gaps.Draw(t, "gap"), rapid.IntRange(0, 4).Draw(t, "refunds") == 4
			for range rapid.IntRange(1, 40).Draw(t, "requests") {
				send(isRefunded)
				n.run(gap)
			}
			switch rapid.SampledFrom([]string{"", "pause", "reset", "extra", "edit"}).Draw(t, "event") {
			case "pause":
				n.run(rapid.SampledFrom([]time.Duration{90 * time.Second, 11 * time.Minute}).Draw(t, "pause"))
			case "reset":
				n.run(time.Second)
				n.reset()
				used = 0
				n.run(time.Second)
			case "extra":
				n.run(time.Second)
				extra = rapid.SampledFrom([]float64{0, 500}).Draw(t, "extra")
				edit()
			case "edit":
				n.run(time.Second)
				amount = amounts.Draw(t, "quota")
				n.ask.Limit = monthly("calls", amount)
				n.engine.Configure(n.now, []*quota.Limit{n.ask.Limit})
				edit()
			}
		}
		for send(false) {
			n.run(ms / 10)
		}
	})
}

func TestClientsSeeEachRequestOfAHugeMonthlyQuota(t *testing.T) {
	n := newLoneNode(monthly("calls", 1e9))
	for sent := int64(1); sent <= 3000; sent++ {
		if d := n.send(3*time.Second, false); d.Remaining != 1e9-sent {
			t.Fatalf("%d remain after %d requests", d.Remaining, sent)
		}
		n.run(ms)
	}
}

// clusterWithCounts returns a settled cluster, whose ledger has one request of each ask.
func clusterWithCounts(nodes int, limits []*quota.Limit, asks []quota.Cost) *cluster {
	c := &cluster{rng: newRand(1), limits: limits, far: 35 * ms}
	for i := range nodes {
		c.start(i)
	}
	for _, a := range asks {
		c.count(c.nodes[0], a)
	}
	c.run(10 * time.Second)
	return c
}

func TestOccasionalTenantsNeedNoHome(t *testing.T) {
	speed, calls := rate("speed", 100, 100), monthly("calls", 100_000)
	var counted []quota.Cost
	for i := range 50 {
		counted = append(counted, ask(calls, strconv.Itoa(i)))
	}
	for _, nodes := range []int{1, 3} {
		c := clusterWithCounts(nodes, []*quota.Limit{speed, calls}, counted)
		for round, pause := range []time.Duration{5 * time.Second, 20 * time.Second, 5 * time.Minute, time.Second} {
			for i, a := range counted {
				p := c.anyNode()
				d := p.engine.Take(c.now, []quota.Cost{ask(speed, strconv.Itoa(i)), a})
				look := p.engine.Take(c.now, []quota.Cost{withCost(a, quota.LookOnly, 0)})
				if d.Verdict != quota.Allow || d.Flush || look.Remaining != int64(99_998-round) {
					t.Fatalf("%d nodes, round %d: got %+v, and %d remain of the month", nodes, round, d, look.Remaining)
				}
				c.count(p, a)
			}
			c.run(time.Second)
			for _, p := range c.nodes {
				if pools := p.engine.Stats().Homes; pools > 0 {
					t.Fatalf("%d nodes, round %d: node %d has had reports on %d keys", nodes, round, p.index, pools)
				}
			}
			c.run(pause)
			speed = new(*speed) // as in a new route table
		}
	}
}

func TestANodeWithoutTheLedgersCountAsksTheHome(t *testing.T) {
	l := monthly("calls", 10_000)
	a := homedAt(t, l, 0)
	c := clusterWithCounts(3, []*quota.Limit{l}, []quota.Cost{withCost(a, quota.ChargeIfLeft, 10_000)})
	p := c.nodes[1]
	clear(p.ledger.used)
	admitted := 0
	for range 10 {
		c.take(p, a, func(allowed bool) {
			if allowed {
				admitted++
			}
		})
		c.run(2 * time.Second)
	}
	if admitted > 1 { // the first is admitted ahead of the home's answer
		t.Errorf("%d requests were admitted beyond the quota", admitted)
	}
}

func TestTheRemainingAmountDoesNotRiseAtAnotherNodeThanTheHome(t *testing.T) {
	l := monthly("calls", 30_000)
	a := homedAt(t, l, 0)
	c := clusterWithCounts(3, []*quota.Limit{l}, []quota.Cost{a})
	p := c.nodes[1]
	for sent := range int64(400) {
		c.take(p, a, func(bool) {})
		for len(p.waiting) > 0 {
			c.run(ms)
		}
		if d := p.engine.Take(c.now, []quota.Cost{withCost(a, quota.LookOnly, 0)}); d.Remaining != 29_998-sent {
			t.Fatalf("%d remain after %d requests", d.Remaining, sent+2)
		}
		c.run([]time.Duration{time.Second, 5 * ms}[sent/20%2])
	}
}

// A pool that is ahead of the ledger gets nothing from it, so it would miss more and more of the occasional requests.
func TestAClientThatIsBusyAtOneNodeStaysWithinTheMargin(t *testing.T) {
	l := monthly("calls", 2000)
	a := homedAt(t, l, 0)
	for _, responseTime := range []time.Duration{0, time.Minute} {
		for _, busyGap := range []time.Duration{30 * ms, 200 * ms, 400 * ms, 600 * ms} {
			c := clusterWithCounts(4, []*quota.Limit{l}, []quota.Cost{a})
			c.responseTime = responseTime
			admitted := 1.0
			for i, gap := range []time.Duration{2600 * ms, busyGap, 2600 * ms, 2600 * ms} {
				p := c.nodes[i]
				c.every(p, gap, func() {
					c.take(p, a, func(allowed bool) {
						if allowed {
							admitted++
						}
					})
				})
			}
			c.run(time.Duration(l.Burst) * busyGap)
			if admitted < 0.99*l.Burst || admitted > 1.1*l.Burst {
				t.Errorf("with a request every %v and responses after %v, the client got %v", busyGap, responseTime, admitted)
			}
		}
	}
}

// TestRequestsByTheLedgerKeepTheTableOfBounds has clients that are admitted by the ledger at first. They speed up around
// each event, and want more than their quota.
func TestRequestsByTheLedgerKeepTheTableOfBounds(t *testing.T) {
	k := limitKind{name: "2,000/month", burst: 2000}
	events := meshEvents
	if testing.Short() {
		events = events[:5]
	}
	for _, e := range events {
		for _, nodes := range []int{2, 4} {
			t.Run(fmt.Sprintf("%s/%d nodes", e.name, nodes), func(t *testing.T) {
				s := newScenario(t, nodes, 0, nodes == 4)
				l := monthly(k.name, k.burst)
				s.unedited = []*quota.Limit{l}
				s.configure(s.limits)
				var keys []quota.Key
				for i, speedsUp := range []time.Duration{-2, -2, 0, 0, 3, 3, 20, 62} {
					a := ask(l, strconv.Itoa(i))
					keys = append(keys, a.Key)
					s.count(s.nodes[0], a)
					s.after(4*time.Second, func() { s.goFromSlowToFast(k, a, eventAt+speedsUp*time.Second) })
				}
				s.run(eventAt - 2*time.Second - s.now)
				for _, p := range s.nodes {
					if pools := p.engine.Stats().Homes; pools > 0 || len(s.counts) <= 2*len(keys) {
						t.Fatalf("%d requests have made %d pools at node %d", len(s.counts), pools, p.index)
					}
				}
				s.run(eventAt - s.now)
				e.play(s)
				s.finish()
			})
		}
	}
}

// goFromSlowToFast sends a request a second until fastFrom, and then one and a half times the quota within 15 seconds.
func (s *scenario) goFromSlowToFast(k limitKind, a quota.Cost, fastFrom time.Duration) {
	var admitted [2]float64 // by side
	sent := 0.0
	send := func() {
		p, began := s.anyNode(), s.now
		sent++
		isModest := sent <= 0.8*k.burst
		s.take(p, a, func(allowed bool) {
			if !allowed && isModest {
				s.judgeRejection(k, p, began)
			}
			for side, counts := range s.sidesOf(p) {
				if allowed && (counts || !s.independent.overlaps(s.now, s.now)) {
					admitted[side]++
				}
			}
		})
	}
	s.repeat(time.Second, int((fastFrom-s.now)/time.Second), send)
	s.after(fastFrom-s.now, func() { s.repeat(5*ms, int(1.5*k.burst), send) })
	s.verdicts = append(s.verdicts, func() {
		most := k.burst + s.advance(k) + s.margin(k)*math.Min(2, float64(1+len(s.faults)))
		if got := max(admitted[0], admitted[1]); got > most {
			s.errorf(k, "a client that sped up %v after the event got %.0f, want at most %.0f", fastFrom-eventAt, got, most)
		}
	})
}
