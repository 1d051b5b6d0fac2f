package quota_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A lease covers the demand of the last time. A sudden burst exceeds it, but the pool has
// enough: so the requests wait for more tokens and are not denied.
func TestABurstAfterAnIdleTimeIsAdmitted(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, quiet := range []time.Duration{100 * ms, time.Second, 5 * time.Second} {
			t.Run(fmt.Sprintf("nodes=%d,quiet=%s", nodes, quiet), func(t *testing.T) {
				l := rate("l", 1e6, 1e6)
				m := newMesh(t, nodes, l)
				a := ask(l, "k")
				node := m.notHome(a)
				m.load(2*time.Second, func(i int) float64 {
					if i == node {
						return 10
					}
					return 0
				}, a)
				m.run(quiet)
				var waiting []quota.Ticket
				for i := range 512 {
					switch d := m.take(node, a); d.Verdict {
					case quota.Deny:
						t.Fatalf("request %d of 512 is refused", i+1)
					case quota.Wait:
						waiting = append(waiting, d.Ticket)
					default:
					}
				}
				m.run(100 * ms)
				for _, ticket := range waiting {
					if d, ok := m.answer(node, ticket); !ok || d.Verdict != quota.Allow {
						t.Fatalf("of %d waiting requests, one gets %v, answered %v", len(waiting), d.Verdict, ok)
					}
				}
			})
		}
	}
}

// A node that is alone has nobody to keep a part of the burst for.
func TestASingleNodeAdmitsTheWholeBurst(t *testing.T) {
	for _, idle := range []time.Duration{0, time.Second, 3 * time.Second} {
		for perStep := 1; perStep <= 8; perStep *= 2 {
			l := rate("l", 10, 21)
			m := newMesh(t, 1, l)
			a := ask(l, "client")
			if idle > 0 {
				m.decided(0, a)
				m.run(idle)
			}
			admitted, began := 0, m.now
			for i := 1; i <= 40; i++ {
				if m.decided(0, a).Verdict == quota.Allow {
					admitted++
				}
				if i%perStep == 0 {
					m.step()
				}
			}
			if most := 21 + int(10*(m.now-began).Seconds()); admitted < 21 || admitted > most {
				t.Errorf("%s after a single request, %d requests a step: %d were admitted, want 21 to %d", idle, perStep, admitted, most)
			}
		}
	}
}

// A short burst makes the demand look far higher than the rate, but the bucket has tokens for it.
func TestTwoWavesWithinTheBurstAreAdmitted(t *testing.T) {
	for _, pause := range []time.Duration{5 * ms, 20 * ms, 40 * ms} {
		for second := range 3 {
			l := rate("l", 25, 100)
			m := newMesh(t, 3, l)
			a := ask(l, "client")
			admitted := 0
			tickets := map[int][]quota.Ticket{}
			for _, node := range []int{0, second} {
				for range 40 {
					switch d := m.take(node, a); d.Verdict {
					case quota.Allow:
						admitted++
					case quota.Wait:
						tickets[node] = append(tickets[node], d.Ticket)
					default:
					}
				}
				m.run(pause)
			}
			m.run(time.Second)
			for node, all := range tickets {
				for _, ticket := range all {
					if d, ok := m.answer(node, ticket); ok && d.Verdict == quota.Allow {
						admitted++
					}
				}
			}
			if admitted != 80 {
				t.Errorf("second wave after %v at node %d: %d of 80 were admitted", pause, second, admitted)
			}
		}
	}
}

// The node's share covers only some of the requests. The others must keep waiting for the late answer.
func TestRequestsBeyondTheNodesShareWaitForALateAnswer(t *testing.T) {
	l := rate("l", 10, 30)
	m := newMesh(t, 3, l)
	a := ask(l, "client")
	node := m.notHome(a)
	m.decided(node, a) // the node measures a short round trip
	m.run(5 * time.Second)
	m.delay = func(*rand.Rand) time.Duration { return 100 * ms }
	var waiting []quota.Ticket
	for i := range 24 {
		switch d := m.take(node, a); d.Verdict {
		case quota.Deny:
			t.Fatalf("request %d is rejected at once", i+1)
		case quota.Wait:
			waiting = append(waiting, d.Ticket)
		default:
		}
	}
	m.run(time.Second)
	for i, ticket := range waiting {
		if d, ok := m.answer(node, ticket); !ok || d.Verdict != quota.Allow {
			t.Errorf("request %d of the %d that waited is not admitted", i+1, len(waiting))
		}
	}
}

// A request arrives while the node's release is on its way, and takes the last token.
func TestARepeatedReleaseDoesNotGiveBackANewLease(t *testing.T) {
	for pause := 200 * ms; pause < 600*ms; pause += 10 * ms {
		l := rate("l", 2.0/86400, 2)
		m := newMesh(t, 2, l)
		m.delay = func(*rand.Rand) time.Duration { return 70 * ms }
		a := ask(l, "client")
		m.decided(m.notHome(a), a)
		m.run(pause)
		m.decided(m.notHome(a), a)
		m.run(50 * ms)
		if m.decided(m.home(a), a).Verdict == quota.Allow {
			t.Errorf("with a pause of %v, a quota of 2 admits a third request", pause)
		}
	}
}

// A full pool does not refill while the first requests of a burst are on their way to it.
func TestADistantClientMayUseItsRateRightAfterItsBurst(t *testing.T) {
	const nodes = 9
	l := rate("l", 8, 8)
	m := newMesh(t, nodes, l)
	m.delay = func(*rand.Rand) time.Duration { return 78 * ms }
	for i := range 4 * nodes { // the nodes measure their round trips
		m.decided(i%nodes, ask(l, fmt.Sprint(i)))
	}
	for client := range 60 {
		a := ask(l, fmt.Sprint("client", client))
		node := m.home(a)
		tickets := map[int][]quota.Ticket{}
		for i, pause := range []int{0, 0, 0, 0, 0, 0, 94, 157, 157, 157, 157} { // 80 % of the burst and of the rate
			m.run(time.Duration(pause) * ms)
			if i > 6 && m.rng.IntN(2) == 0 {
				node = m.rng.IntN(nodes)
			}
			if d := m.take(node, a); d.Verdict != quota.Allow {
				tickets[node] = append(tickets[node], d.Ticket)
			}
		}
		m.run(time.Second)
		for node, all := range tickets {
			for _, ticket := range all {
				if d, ok := m.answer(node, ticket); !ok || d.Verdict != quota.Allow {
					t.Errorf("client %d is rejected at node %d", client, node)
				}
			}
		}
	}
}

// The second request at the first node is served before the report that it has caused is sent.
func TestARequestThatHasStoppedWaitingDoesNotUseUpTheKey(t *testing.T) {
	l := rate("l", 6, 6)
	a := ask(l, "client")
	for gap := range 12 {
		m := newMesh(t, 3, l)
		m.delay = func(*rand.Rand) time.Duration { return ms }
		home := m.home(a)
		other := m.notHome(a)
		m.load(5*time.Second, func(int) float64 { return 1.5 }, a)
		m.run(time.Duration(1000+gap*50) * ms)
		decisions := map[int][]quota.Decision{}
		for _, node := range []int{other, other} {
			decisions[node] = append(decisions[node], m.take(node, a))
		}
		m.run(40 * ms)
		for range 3 {
			decisions[home] = append(decisions[home], m.take(home, a))
		}
		m.run(time.Second)
		for node, all := range decisions {
			for _, d := range all {
				if d.Verdict == quota.Wait {
					d, _ = m.answer(node, d.Ticket)
				}
				if d.Verdict != quota.Allow {
					t.Errorf("pause %d: node %d rejects one of five requests, and the burst is six", gap, node)
				}
			}
		}
	}
}

func TestALeaseThatArrivesLateIsGivenBack(t *testing.T) {
	l := rate("l", 2, 120)
	l.Isolated = 0 // the request is rejected, so the node has nothing more to report
	m := newMesh(t, 2, l)
	m.delay = func(*rand.Rand) time.Duration { return 500 * ms }
	a := ask(l, "client")
	home := m.home(a)
	m.send(m.notHome(a), a, 1, 0)
	m.run(3 * time.Second)
	m.delay = func(*rand.Rand) time.Duration { return ms }
	m.afterStep = func() {
		if silent := m.engines[home].Silent(); len(silent) > 0 {
			t.Fatalf("the home takes the nodes %v for silent, and holds back their shares", silent)
		}
	}
	m.send(home, a, 1, 0)
}
