package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A rateTenant uses 80 % of the rate and the burst of its limit, at a node that changes from time to time.
type rateTenant struct {
	mesh    *mesh
	ask     quota.Cost
	node    int
	tokens  float64
	waiting []waitingRequest

	rejected int
}

type waitingRequest struct {
	node   int
	ticket quota.Ticket
}

// pause lets time pass, in which the tenant earns tokens.
func (r *rateTenant) pause(d time.Duration) {
	l := r.ask.Limit
	r.mesh.run(d)
	r.tokens = min(0.8*l.Burst, r.tokens+0.8*l.Rate*d.Seconds())
}

// spend sends requests for a part of the tenant's tokens.
func (r *rateTenant) spend(part float64) {
	m := r.mesh
	if m.rng.IntN(5) == 0 {
		r.node = m.rng.IntN(len(m.engines))
	}
	for range int(part * r.tokens) {
		r.tokens--
		if d := m.take(r.node, r.ask); d.Verdict == quota.Wait {
			r.waiting = append(r.waiting, waitingRequest{r.node, d.Ticket})
		} else if d.Verdict != quota.Allow {
			r.rejected++
		}
	}
}

// loadPage saves a whole burst, spends it in two waves, and then spends each token as soon as it has it.
func (r *rateTenant) loadPage() {
	m := r.mesh
	r.pause(time.Duration(r.ask.Limit.Burst/r.ask.Limit.Rate) * time.Second)
	r.spend(0.5)
	for range 30 {
		r.pause(time.Duration(m.rng.IntN(80)) * ms)
		r.spend(1)
	}
}

// finish waits for the last answers, and returns how many requests were rejected.
func (r *rateTenant) finish() int {
	r.pause(time.Second)
	for _, w := range r.waiting {
		if d, ok := r.mesh.answer(w.node, w.ticket); !ok || d.Verdict != quota.Allow {
			r.rejected++
		}
	}
	return r.rejected
}

func TestBurstsThatMoveBetweenRegionsAreNotRejected(t *testing.T) {
	for seed := range uint64(300) {
		perSecond := float64(5 + seed%16)
		l := rate("l", perSecond, perSecond)
		m := newMesh(t, 3+int(seed%7), l)
		m.rng = newRand(seed)
		m.placeInRegions()
		tenant := &rateTenant{mesh: m, ask: ask(l, "acme")}
		for range 5 {
			tenant.loadPage()
		}
		if rejected := tenant.finish(); rejected > 0 {
			t.Errorf("seed %d: %d requests were rejected at 80 %% of the limit", seed, rejected)
		}
	}
}

// Waiting for each token would slow such a client down to the rate, and it would never be told of its limit.
func TestAClientThatSendsOneRequestAfterAnotherIsRejectedOnALAN(t *testing.T) {
	l := rate("l", 10, 10)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	node := m.notHome(a)
	for range 15 {
		d := m.take(node, a)
		for d.Verdict == quota.Wait {
			m.step()
			if answer, ok := m.answer(node, d.Ticket); ok {
				d = answer
			}
		}
		if d.Verdict == quota.Deny {
			return
		}
		m.run(5 * ms)
	}
	t.Error("15 requests in a row were admitted with a burst of 10")
}
