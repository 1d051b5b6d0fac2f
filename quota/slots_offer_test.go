package quota_test

import (
	"math/rand/v2"
	"testing"
	"time"
)

// The request's node is far from the home, and the node with the spare slot is next to the home.
func TestARecalledSlotReachesAWaitingRequestWithoutAnotherReport(t *testing.T) {
	const roundTrip = 160 * ms
	l := slots(4)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	near := (m.home(a) + 1) % 3
	far := (near + 1) % 3
	m.delay = func(*rand.Rand) time.Duration { return ms }
	m.distance = func(from, to int) time.Duration {
		if from == far || to == far {
			return roundTrip / 2
		}
		return 0
	}
	for range 4 {
		if !m.acquire(near, a) {
			t.Fatal("a request within the limit is rejected")
		}
	}
	m.release(near, a)
	began := m.now
	if !m.acquire(far, a) {
		t.Fatal("the request for the last slot is rejected")
	}
	if waited := m.now - began; waited > roundTrip+20*ms {
		t.Errorf("the request has waited for %v, want about one round trip of %v", waited, roundTrip)
	}
}
