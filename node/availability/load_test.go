package availability

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/members/roster"
)

func TestLoadIsSmoothedOverASecond(t *testing.T) {
	var m meter
	now := time.Unix(0, 0)
	m.measure(now, 0, 0, 0)
	var load roster.Load
	for i := range 50 { // ten seconds at 100 requests a second
		now = now.Add(200 * time.Millisecond)
		load = m.measure(now, 0, uint64(i+1)*20, 3)
	}
	if load.RequestsPerSecond < 99 || load.RequestsPerSecond > 101 || load.Inflight != 3 || load.CPU != 0 {
		t.Errorf("%+v", load)
	}
	if worthSending(load, load) {
		t.Error("an unchanged load is worth telling")
	}
	if !worthSending(roster.Load{}, load) {
		t.Error("a hundred requests a second are not")
	}
}

func TestALargeMeshHearsOfAFewRequestsOnlyIfTheyLast(t *testing.T) {
	for _, tt := range []struct {
		load  roster.Load
		after time.Duration
	}{
		{roster.Load{RequestsPerSecond: 20}, 50 * time.Second},
		{roster.Load{RequestsPerSecond: 200}, time.Second},
		{roster.Load{RequestsPerSecond: 20, CPU: 0.5}, time.Second},
	} {
		var pace reportPace
		began, after := time.Now(), time.Duration(0)
		for outdated := false; !pace.isDue(began.Add(after), outdated, 100, differsLittle(roster.Load{}, tt.load)); outdated = true {
			after += time.Second
		}
		if after != tt.after {
			t.Errorf("%+v is reported after %v, want %v", tt.load, after, tt.after)
		}
	}
}
