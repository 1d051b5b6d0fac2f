package proxy_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

const roundTripToHome = 30 * time.Millisecond

// distantHome is a limiter that allows each request after a round trip.
type distantHome struct{ *lone }

func (distantHome) Take(asks []quota.Cost) quota.Decision {
	return quota.Decision{Verdict: quota.Wait, Ticket: 1, Limit: asks[len(asks)-1].Limit}
}

func (distantHome) Wait(quota.Ticket, func() bool, <-chan struct{}) quota.Decision {
	time.Sleep(roundTripToHome)
	return quota.Decision{Verdict: quota.Allow}
}

// limitCounter returns the value of a counter whose only label is the limit.
func (g *gateway) limitCounter(t *testing.T, name, limit string) float64 {
	t.Helper()
	families, err := g.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && m.GetLabel()[0].GetValue() == limit {
				return m.GetCounter().GetValue()
			}
		}
	}
	return 0
}

func TestAWaitForTheHomeIsCountedAndLoggedUnlessItIsInAQueue(t *testing.T) {
	for wait, want := range map[string]float64{"auto": 1, "30s": 0} {
		spec := limitedSpec(startRecorder(t, nil).addr,
			routetable.Limit{Name: "other", Rate: hourly(1)},
			routetable.Limit{Name: "slots", Concurrency: 1})
		spec.Limits[1].Scope = "mesh"
		spec.Limits[1].Wait = wait
		g := startGateway(t, dataplane.Config{Limiter: distantHome{newLone()}}, spec)
		g.fetch(t)
		poll.True(t, func() bool { return strings.Contains(g.log.String(), `"status":200`) })

		if got := g.limitCounter(t, "meshgw_limit_waits_total", "slots"); got != want {
			t.Errorf("wait %s: got %v waits, want %v", wait, got, want)
		}
		if got := g.limitCounter(t, "meshgw_limit_wait_seconds_total", "slots"); got < want*roundTripToHome.Seconds() {
			t.Errorf("wait %s: got %v seconds", wait, got)
		}
		if got := g.limitCounter(t, "meshgw_limit_waits_total", "other"); got != 0 {
			t.Errorf("wait %s: got %v waits for the other limit", wait, got)
		}
		if got := strings.Count(g.log.String(), `"limit_wait_ms":`); float64(got) != want {
			t.Errorf("wait %s: got the log %s", wait, g.log.String())
		}
	}
}

// twoHomes is a limiter that makes each request wait for its first limit, and then for its second limit.
type twoHomes struct {
	*lone

	second atomic.Pointer[quota.Limit]
}

func (h *twoHomes) Take(asks []quota.Cost) quota.Decision {
	h.second.Store(asks[1].Limit)
	return quota.Decision{Verdict: quota.Wait, Ticket: 1, Limit: asks[0].Limit}
}

func (h *twoHomes) Wait(t quota.Ticket, _ func() bool, _ <-chan struct{}) quota.Decision {
	if t == 1 {
		return quota.Decision{Verdict: quota.Wait, Ticket: 2, Limit: h.second.Load()}
	}
	time.Sleep(roundTripToHome)
	return quota.Decision{Verdict: quota.Allow}
}

func TestEachOfTwoWaitsIsCountedAtItsOwnLimit(t *testing.T) {
	spec := limitedSpec(startRecorder(t, nil).addr,
		routetable.Limit{Name: "near", Concurrency: 1},
		routetable.Limit{Name: "far", Concurrency: 1})
	spec.Limits[0].Scope = "region"
	spec.Limits[1].Scope = "mesh"
	g := startGateway(t, dataplane.Config{Limiter: &twoHomes{lone: newLone()}}, spec)
	g.fetch(t)
	poll.True(t, func() bool { return strings.Contains(g.log.String(), `"status":200`) })

	for _, limit := range []string{"near", "far"} {
		if got := g.limitCounter(t, "meshgw_limit_waits_total", limit); got != 1 {
			t.Errorf("got %v waits for the limit %s, want 1", got, limit)
		}
	}
	if got := g.limitCounter(t, "meshgw_limit_wait_seconds_total", "far"); got < roundTripToHome.Seconds() {
		t.Errorf("got %v seconds for the limit whose home is far away", got)
	}
}

func TestTheDoctorHearsOfNoWaitsForARegionalLimit(t *testing.T) {
	for scope, want := range map[string]uint64{"mesh": 1, "region": 0} {
		spec := limitedSpec(startRecorder(t, nil).addr, routetable.Limit{Name: "slots", Concurrency: 1})
		spec.Limits[0].Scope = scope
		g := startGateway(t, dataplane.Config{Limiter: distantHome{newLone()}}, spec)
		g.fetch(t)
		if w := g.Limits()[0].Waits; w.Count != 1 || w.Recent.Waits != want {
			t.Errorf("scope %s: got %+v, want one wait, and %d for the doctor", scope, w, want)
		}
	}
}
