package limitwaits_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
)

// A limit has a request every second.
type limit struct {
	waits   limitwaits.Counter
	now     time.Time
	allowed uint64
}

// serve lets every nth request wait.
func (l *limit) serve(requests, nth int, w limitwaits.Wait) limitwaits.Status {
	for i := range requests {
		l.now = l.now.Add(time.Second)
		if i%nth == 0 {
			w.Ended = l.now
			l.waits.Add(w, l.allowed)
		}
		l.allowed++
	}
	return l.waits.Status(l.now, l.allowed)
}

func TestOnlyManyLongWaitsOfAllowedRequestsAreFrequent(t *testing.T) {
	far := limitwaits.Wait{Took: 160 * time.Millisecond, Allowed: true}
	for name, c := range map[string]struct {
		requests, nth int
		wait          limitwaits.Wait
		want          bool
	}{
		"every other request": {600, 2, far, true},
		"few requests":        {19, 1, far, false},
		"within a region":     {600, 1, limitwaits.Wait{Took: 2 * time.Millisecond, Allowed: true}, false},
		"rejected requests":   {600, 1, limitwaits.Wait{Took: far.Took}, false},
	} {
		s := new(limit).serve(c.requests, c.nth, c.wait)
		if got := s.Recent.IsFrequent(); got != c.want {
			t.Errorf("%s: got %t for %+v", name, got, s.Recent)
		}
		if want := c.requests / c.nth; s.Count != uint64(want) || s.Total != time.Duration(want)*c.wait.Took {
			t.Errorf("%s: got %+v, want %d waits", name, s, want)
		}
	}
}

func TestWaitsAreNotFrequentAmongManyRequestsOrAfterFiveMinutes(t *testing.T) {
	l := new(limit)
	l.serve(100, 1, limitwaits.Wait{Took: 160 * time.Millisecond, Allowed: true})
	if s := l.waits.Status(l.now, 10_000); s.Recent.IsFrequent() {
		t.Errorf("got %+v for a wait in a hundred requests", s.Recent)
	}
	if s := l.waits.Status(l.now.Add(5*time.Minute), l.allowed); s.Recent.IsFrequent() || s.Count != 100 {
		t.Errorf("got %+v after five minutes", s)
	}
}
