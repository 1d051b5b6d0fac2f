package quota_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// longPause is long enough for a node to forget an idle key.
const longPause = 70 * time.Second

func dailyWithoutWait(amount float64) *quota.Limit {
	l := rate("per day", amount/86400, amount)
	l.Hold = 0
	return l
}

// askEveryNode sends three requests at once to each node, and returns how many were admitted.
func (m *mesh) askEveryNode(asks ...quota.Ask) (admitted int) {
	for request := range 3 * len(m.engines) {
		if m.take(request/3, asks...).Verdict == quota.Allow {
			admitted++
		}
	}
	return admitted
}

func TestAQuotaWithoutAWaitStaysUsedUpAfterAPause(t *testing.T) {
	for _, charge := range []quota.Charge{quota.ChargeIfLeft, quota.ChargeCall, quota.ChargeCallAlways, quota.ChargeReservation} {
		for _, cost := range []int64{1, 2} {
			t.Run(fmt.Sprintf("charge %d, cost %d", charge, cost), func(t *testing.T) {
				l := dailyWithoutWait(10)
				b := newBatch(t, l, 0, 0, 0)
				a := ask(l, "acme")
				b.spend(0, a)
				a.Charge = charge
				a.Cost = cost
				for range 3 {
					b.run(longPause)
					if got := b.askEveryNode(a); got != 0 {
						t.Fatalf("%d requests are admitted although the quota is used up", got)
					}
				}
			})
		}
	}
}

func TestAQuotaWithoutAWaitSaysWhenTheNextRequestIsAllowed(t *testing.T) {
	l := dailyWithoutWait(240) // one request every six minutes
	b := newBatch(t, l, 0, 0, 0)
	a := ask(l, "acme")
	b.spend(0, a)
	b.run(longPause)
	d := b.take(b.notHome(a), a)
	if d.Verdict != quota.Deny || d.RetryAfter < 4*time.Minute || d.RetryAfter > 6*time.Minute {
		t.Fatalf("got %v with a retry after %v, want a rejection for about five minutes", d.Verdict, d.RetryAfter)
	}
	b.run(d.RetryAfter + time.Second)
	if !b.acquire(b.notHome(a), a) {
		t.Error("the request is rejected again after its retry time")
	}
}

func TestARaisedQuotaWithoutAWaitAdmitsItsClientAgain(t *testing.T) {
	l := dailyWithoutWait(10)
	b := newBatch(t, l, 0, 0, 0)
	b.spend(0, ask(l, "acme"))
	b.run(longPause)
	raised := dailyWithoutWait(20)
	b.change(raised)
	if !b.acquire(1, ask(raised, "acme")) {
		t.Error("the first request is rejected, although half of the quota is left")
	}
}

func TestAQuotaWithoutAWaitStaysUsedUpWhenNodesJoinAndLeave(t *testing.T) {
	l := dailyWithoutWait(10)
	for seed := range uint64(100) {
		b := newBatch(t, l, 1+int(seed%3), int(seed/3%3), seed)
		used := ask(l, strconv.FormatUint(seed, 10))
		b.spend(0, used)
		b.run(batchBegins + 600*ms - b.now) // the new nodes have the records, so they are ready
		for node := range stayingNodes + len(b.joining) {
			if b.acquire(node, used) {
				t.Errorf("seed %d: node %d admits a request although the quota is used up", seed, node+1)
			}
			if !b.acquire(node, ask(l, "new at "+strconv.Itoa(node))) {
				t.Errorf("seed %d: node %d rejects the first request of a new client", seed, node+1)
			}
		}
	}
}

func TestAConcurrencyLimitWithoutAWaitIsExceededOnlyByTheSharesOfNodes(t *testing.T) {
	for _, isolated := range []float64{0, 0.5} {
		l := slots(24)
		l.Hold = 0
		l.Isolated = isolated
		for seed := range uint64(100) {
			b := newBatch(t, l, int(seed%4), int(seed/4%3), seed)
			a := ask(l, strconv.FormatUint(seed, 10))
			inUse := b.send(0, a, 100, 20*ms)
			b.run(batchBegins - b.now)
			inUse += b.sendAt(func(request int) int { return request % stayingNodes }, a, 300, 2*ms)
			inUse += b.sendAt(func(request int) int { return request % (stayingNodes + len(b.joining)) }, a, 100, 20*ms)
			if most := int(24 * (1 + isolated)); inUse < 24 || inUse > most {
				t.Errorf("seed %d, when_isolated %v: %d slots are in use, want 24 to %d", seed, isolated, inUse, most)
			}
		}
	}
}
