package quota_test

import (
	"fmt"
	"strconv"
	"sync"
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
func (m *mesh) askEveryNode(asks ...quota.Cost) (admitted int) {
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
				a.Amount = cost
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

func TestTheLastRequestsOfAQuotaWithoutAWaitAreLeftAfterAPause(t *testing.T) {
	const quotaSize = 20
	l := dailyWithoutWait(quotaSize)
	for nodes := 2; nodes <= 5; nodes++ {
		for _, gap := range []time.Duration{150 * ms, 300 * ms, time.Second} {
			m := newMesh(t, nodes, l)
			a := ask(l, "acme")
			admitted := m.sendAt(func(request int) int { return request % nodes }, a, 2*quotaSize, gap)
			if admitted <= quotaSize-2*nodes {
				t.Errorf("%d nodes, a request every %v: only %d requests are admitted", nodes, gap, admitted)
			}
			for ; admitted < quotaSize; admitted++ {
				m.run(45 * time.Second)
				if !m.acquire(m.notHome(a), a) {
					t.Errorf("%d nodes, a request every %v: request %d is rejected after a pause", nodes, gap, admitted+1)
				}
			}
		}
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

func TestALoweredQuotaWithoutAWaitRefillsFromEmpty(t *testing.T) {
	for node := range stayingNodes {
		l := dailyWithoutWait(1000)
		b := newBatch(t, l, 0, 0, 0)
		b.send(0, ask(l, "acme"), 600, 50*ms)
		b.run(longPause)
		lowered := dailyWithoutWait(240) // one request every six minutes
		b.change(lowered)
		b.run(longPause)
		if b.acquire(node, ask(lowered, "acme")) {
			t.Errorf("node %d admits a request although nothing has refilled", node+1)
		}
		for range 3 {
			b.run((stayingNodes + 1) * 6 * time.Minute)
			if !b.acquire(node, ask(lowered, "acme")) {
				t.Errorf("node %d rejects a request although tokens have refilled", node+1)
			}
		}
	}
}

func TestNodesDoNotEachGiveOutTheRefillOfAQuotaWithoutAWait(t *testing.T) {
	l := dailyWithoutWait(1000)
	b := newBatch(t, l, 0, 0, 0)
	a := ask(l, "acme")
	b.spend(0, a)
	const refilled = 30
	admitted := 0
	for range refilled {
		b.run(time.Duration(float64(time.Second) / l.Rate))
		admitted += b.askEveryNode(a)
	}
	if admitted < refilled-stayingNodes || admitted > refilled+stayingNodes {
		t.Errorf("%d requests are admitted while %d tokens refill", admitted, refilled)
	}
}

func TestTheHomeOfAQuotaWithoutAWaitAdmitsARequestAfterItsRetryTime(t *testing.T) {
	l := dailyWithoutWait(480) // one request every three minutes
	l.Burst = 2
	b := newBatch(t, l, 0, 0, 0)
	a := ask(l, "acme")
	home := 1 - b.notHome(a)
	for _, pause := range []time.Duration{longPause, time.Second} {
		if !b.acquire(home, a) {
			t.Fatal("a request within the burst is rejected")
		}
		b.run(pause)
	}
	d := b.take(home, a)
	if d.Verdict != quota.Deny {
		t.Fatalf("got %v, want a rejection", d.Verdict)
	}
	b.run(d.RetryAfter + time.Second)
	if !b.acquire(home, a) {
		t.Errorf("the request is rejected again after its retry time of %v", d.RetryAfter)
	}
}

func TestConcurrentFirstRequestsWithoutAWaitAreNotToldToStayAway(t *testing.T) {
	l := dailyWithoutWait(1000)
	m := newMesh(t, 3, l)
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for user := range 20000 {
				if d := m.engines[0].Take(m.now, []quota.Cost{ask(l, strconv.Itoa(user))}); d.RetryAfter > time.Minute {
					t.Errorf("a client with an unused quota is told to retry after %v", d.RetryAfter)
					return
				}
			}
		})
	}
	clients.Wait()
}

func TestCallsWithoutAWaitTakeOnlyTheShareOfANodeBeforeItHasALease(t *testing.T) {
	l := dailyWithoutWait(1000)
	b := newBatch(t, l, 0, 0, 0)
	a := ask(l, "acme")
	a.Charge = quota.ChargeCallAlways
	a.Amount = 100
	node := b.notHome(a)
	admitted := 0
	for range 12 {
		if b.take(node, a).Verdict == quota.Allow {
			admitted++
		}
	}
	if want := 10 / stayingNodes; admitted != want {
		t.Errorf("%d calls are admitted, want %d", admitted, want)
	}
}
