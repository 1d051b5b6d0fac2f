package quota_test

import (
	"math"
	"testing"
	"time"
)

func TestStatusMeasuresTheRequestsOfAKey(t *testing.T) {
	for _, perSecond := range []float64{3, 50} { // below and above the limit
		l := rate("l", 5, 5)
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		user := m.notHome(a)
		measured := func() (sum float64) {
			for s := range m.engines[user].Keys(m.now) {
				sum += s.Measured
			}
			return sum
		}
		m.load(25*time.Second, only(user, perSecond), a)
		if got := measured(); math.Abs(got-perSecond) > perSecond/3 {
			t.Errorf("measured %.1f requests/s, want about %.0f", got, perSecond)
		}
		m.load(20*time.Second, only(user, 0), a)
		if got := measured(); got != 0 {
			t.Errorf("measured %.1f requests/s without requests", got)
		}
	}
}
