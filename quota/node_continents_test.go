package quota_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func continentOf(node int) string { return []string{"us", "eu", "ap"}[node%3] }

// betweenContinents returns the delay from one node to another. The round trips are 80, 160 and 240 ms.
func betweenContinents(from, to int) time.Duration {
	if from%3 == to%3 {
		return 0
	}
	return time.Duration(from%3+to%3) * 40 * ms
}

// spreadOverContinents puts the nodes into three distant regions, which the members name.
func (m *mesh) spreadOverContinents() *mesh {
	m.hasRegions = true
	m.delay = func(*rand.Rand) time.Duration { return ms }
	m.distance = betweenContinents
	for i := range m.engines {
		m.members(i, func(int) quota.MemberState { return quota.Alive })
	}
	return m
}

func perMonth(requests float64) *quota.Limit {
	l := rate(fmt.Sprintf("%.0f/month", requests), 0, requests)
	l.Monthly = true
	return l
}

// admittedAtOnce sends requests to one node, and returns how many are admitted before the first has to wait.
func (m *mesh) admittedAtOnce(a quota.Cost) (admitted int) {
	node := m.notHome(a)
	for m.take(node, a).Verdict == quota.Allow {
		admitted++
	}
	return admitted
}

func TestTheAllowanceOfANodeDependsOnTheLimitAndTheMesh(t *testing.T) {
	limits := []*quota.Limit{rate("5/s", 5, 5), rate("10/s", 10, 10), perMonth(1000), perMonth(1e6), rate("10/m", 1.0/6, 10)}
	for nodes, allowances := range map[int][]int{6: {4, 8, 10, 10, 0}, 50: {1, 2, 2, 10, 0}} {
		m := newMesh(t, nodes, limits...).spreadOverContinents()
		for i, l := range limits {
			if got := m.admittedAtOnce(ask(l, "acme")); got != allowances[i] {
				t.Errorf("%s on %d nodes: %d requests are admitted at once, want %d", l.Name, nodes, got, allowances[i])
			}
		}
	}
}

func TestOnlyPlainRequestsWithTheDefaultWaitGetAnAllowance(t *testing.T) {
	exact := rate("exact", 5, 5)
	exact.Hold = 500 * ms
	slots := rate("slots", 0, 0)
	slots.Slots = 10
	plain := rate("plain", 5, 5)
	expensive := ask(plain, "expensive")
	expensive.Amount = 2
	call := ask(plain, "call")
	call.Charge = quota.ChargeCall

	m := newMesh(t, 6, exact, slots, plain).spreadOverContinents()
	for name, a := range map[string]quota.Cost{"wait": ask(exact, "a"), "slots": ask(slots, "a"), "cost": expensive, "call": call} {
		if got := m.admittedAtOnce(a); got != 0 {
			t.Errorf("%s: %d requests are admitted at once, want none", name, got)
		}
	}
}

func TestTheAllowanceEndsWhenTheOtherRegionsHaveLeft(t *testing.T) {
	l := rate("l", 5, 5)
	m := newMesh(t, 18, l).spreadOverContinents()
	m.members(0, func(j int) quota.MemberState {
		if continentOf(j) != continentOf(0) {
			return quota.Left
		}
		return quota.Alive
	})
	if d := m.take(0, ask(l, "acme")); d.Verdict != quota.Wait {
		t.Errorf("got %v, want the request to wait as in any mesh of one region", d.Verdict)
	}
}

func TestTheRateHoldsWhenEveryNodeAdmitsAhead(t *testing.T) {
	const seconds = 120
	for _, c := range []struct {
		limit   *quota.Limit
		nodes   int
		perNode float64
		total   float64
	}{
		{rate("5/s", 5, 5), 50, 1, 55},
		{rate("10/s", 10, 10), 50, 1, 110},
		{rate("5/s", 5, 5), 6, 3, 24},
		{rate("100/s", 100, 100), 6, 50, 60},
		{rate("600/m", 10, 600), 50, 1, 60},
	} {
		m := newMesh(t, c.nodes, c.limit).spreadOverContinents()
		admitted := m.load(seconds*time.Second, func(int) float64 { return c.perNode }, ask(c.limit, "acme"))
		allowed := c.limit.Burst + seconds*c.limit.Rate
		t.Logf("%s on %d nodes: %d admitted, %.0f allowed", c.limit.Name, c.nodes, len(admitted), allowed)
		if got := float64(len(admitted)); got > allowed+c.total || got < 0.9*allowed {
			t.Errorf("%s on %d nodes: %.0f requests are admitted, want %.0f and at most %.0f more", c.limit.Name, c.nodes, got, allowed, c.total)
		}
	}
}

// A regionalClient uses up to 80 % of the rate and the burst of its first limit, at both nodes of one region.
type regionalClient struct {
	asks     []quota.Cost
	region   int
	tokens   float64
	filledAt time.Duration
	due      time.Duration
}

func (c *regionalClient) mayUse(now time.Duration, requests int) bool {
	l := c.asks[0].Limit
	c.tokens = min(0.8*l.Burst, c.tokens+0.8*l.Rate*(now-c.filledAt).Seconds())
	c.filledAt = now
	if c.tokens < float64(requests) {
		return false
	}
	c.tokens -= float64(requests)
	return true
}

// serveRegionalClients runs clients that send some requests at once after random pauses, for two minutes.
func (m *mesh) serveRegionalClients(pause time.Duration, atOnce int) (sent, waited, rejected int) {
	nextPause := func() time.Duration { return time.Duration(m.rng.ExpFloat64() * float64(pause)) }
	clients := make([]regionalClient, 18)
	for i := range clients {
		clients[i] = regionalClient{region: i % 3, tokens: m.limits[0].Burst, filledAt: m.now, due: m.now + nextPause()}
		for _, l := range m.limits {
			clients[i].asks = append(clients[i].asks, ask(l, fmt.Sprint(i)))
		}
	}
	for end := m.now + 2*time.Minute; m.now < end; m.step() {
		for i := range clients {
			c := &clients[i]
			if m.now < c.due {
				continue
			}
			c.due = m.now + nextPause()
			if !c.mayUse(m.now, atOnce) {
				continue
			}
			for range atOnce {
				sent++
				switch m.take(c.region+3*m.rng.IntN(2), c.asks...).Verdict {
				case quota.Wait:
					waited++
				case quota.Deny:
					rejected++
				default:
				}
				m.step()
			}
		}
	}
	m.run(time.Second)
	for _, d := range m.answers {
		if d.Verdict == quota.Deny {
			rejected++
		}
	}
	return sent, waited, rejected
}

func TestModestClientsRarelyWaitForAnotherRegion(t *testing.T) {
	for name, limits := range map[string][]*quota.Limit{
		"10/s":      {rate("l", 10, 10)},
		"free plan": {rate("l", 5, 5), perMonth(1000)},
		"pro plan":  {rate("l", 100, 100), perMonth(1e6)},
	} {
		for pause, atOnce := range map[time.Duration]int{4 * time.Second: 1, 8 * time.Second: 4, 500 * ms: 1} {
			sent, waited, rejected := newMesh(t, 6, limits...).spreadOverContinents().serveRegionalClients(pause, atOnce)
			t.Logf("%s, %d at once every %v: %d of %d requests waited", name, atOnce, pause, waited, sent)
			if 100*waited > sent || rejected > 0 {
				t.Errorf("%s, %d at once every %v: of %d requests, %d waited and %d were rejected", name, atOnce, pause, sent, waited, rejected)
			}
		}
	}
}
