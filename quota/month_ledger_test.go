package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// fakeLedger imitates the ledger of one node of a cluster.
type fakeLedger struct {
	cluster *cluster
	seen    int // how many of the cluster's counts have arrived, apart from those in pending
	pending []count
	used    map[quota.Key]int64
}

// A count is the final amount of a request.
type count struct {
	key    quota.Key
	amount int64
	by     *process
	at     time.Duration
}

func (f *fakeLedger) Used(k quota.Key) (int64, bool) {
	used, ok := f.used[k]
	return used, ok
}

func (f *fakeLedger) LatestUse(k quota.Key) int64 { return f.used[k] }

func (f *fakeLedger) LimitOf(k quota.Key, l *quota.Limit) *quota.Limit {
	if raised := f.cluster.raised[k]; raised != nil {
		return raised
	}
	return l
}

// exchange adds the counts of the process's side that are older than age.
func (f *fakeLedger) exchange(p *process, age time.Duration) {
	c := f.cluster
	if c.now < p.fetchedAt {
		return
	}
	all := append(f.pending, c.counts[f.seen:]...)
	f.seen = len(c.counts)
	f.pending = nil
	for _, next := range all {
		if next.by.side == p.side && c.now-next.at >= age {
			f.used[next.key] += next.amount
		} else {
			f.pending = append(f.pending, next)
		}
	}
}

// count does what the data plane does for an allowed ask of a monthly quota.
func (c *cluster) count(p *process, a quota.Cost) {
	amount := max(1, a.Amount)
	switch a.Charge {
	case quota.ChargeBack:
		amount = -amount
	case quota.ChargeReservation:
		p.reserved[a.Key] = append(p.reserved[a.Key], a.Amount)
		return
	case quota.ChargeCallAlways:
		amount = a.Amount
		if open := p.reserved[a.Key]; len(open) > 0 {
			amount += open[0]
			p.reserved[a.Key] = open[1:]
		}
	default:
	}
	c.counts = append(c.counts, count{key: a.Key, amount: amount, by: p, at: c.now})
}

func TestAPoolFollowsTheLedgerAfterItsHomeHasCrashed(t *testing.T) {
	l := monthly("calls", 50)
	c := newCluster(l)
	a := homedAt(t, l, 0)
	admitted := c.sendInTurn(a, 30)
	c.exit(c.nodes[0])
	c.announce(c.nodes[0], quota.Failed, earliestFailure, latestFailure)
	c.run(time.Minute)
	if admitted += c.sendInTurn(a, 40); admitted != 50 {
		t.Errorf("%d requests were admitted, want 50", admitted)
	}
	c.run(time.Minute)
	for _, p := range c.others(c.nodes[0]) {
		if records := p.engine.Records(nil); len(records) > 0 {
			t.Errorf("node %d has the records %+v, want none", p.index, records)
		}
	}
}

func TestALostRefundReturnsTenMinutesAfterTheLastCharge(t *testing.T) {
	l := monthly("tokens", 1000)
	l.Reserves = true
	c := newCluster(l)
	a := homedAt(t, l, 0)
	reserve := func(cost int64) (isAllowed bool) {
		c.take(c.nodes[1], withCost(a, quota.ChargeReservation, cost), func(allowed bool) { isAllowed = allowed })
		c.run(time.Minute)
		return isAllowed
	}
	reserve(100)
	c.take(c.nodes[1], withCost(a, quota.ChargeCallAlways, 0), func(bool) {})
	reserve(900) // it is never settled
	rejected := 0
	for rejected < 20 && !reserve(900) {
		rejected++
	}
	if rejected < 9 || rejected > 10 {
		t.Errorf("the client was rejected for %d minutes, want about ten", rejected)
	}
}

func TestAnExtraAmountRaisesTheQuotaOfOneKey(t *testing.T) {
	l := monthly("calls", 20)
	c := newCluster(l)
	lucky := ask(l, "acme")
	other := ask(l, "globex")
	c.sendInTurn(lucky, 25)
	c.raised = map[quota.Key]*quota.Limit{lucky.Key: monthly("calls", 35)}
	if more, others := c.sendInTurn(lucky, 25), c.sendInTurn(other, 25); more != 15 || others != 20 {
		t.Errorf("got %d more requests, and %d of another key, want 15 and 20", more, others)
	}
}

func TestTheLastQuarterOfAMonthDoesNotWaitForAnotherRegion(t *testing.T) {
	l := monthly("calls", 2000)
	c := &cluster{rng: newRand(1), limits: []*quota.Limit{l}, spansContinents: true}
	for i := range 3 {
		c.start(i)
	}
	a := homedAt(t, l, 0)
	c.counts = []count{{key: a.Key, amount: 1500, by: c.nodes[0]}}
	c.run(40 * time.Second)
	for i := range 20 {
		c.take(c.nodes[1], a, func(bool) {})
		if len(c.nodes[1].waiting) > 0 {
			t.Fatalf("request %d waits", i)
		}
		c.run(2 * time.Second)
	}
	if got := 20 + c.sendInTurn(a, 520); got < 500 || got > 503 {
		t.Errorf("%d of the last 500 requests were admitted", got)
	}
}
