package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestOnlyReportsOfProblemsReachThePage(t *testing.T) {
	s := withoutGoodReports(api.Status{Upstreams: []api.Upstream{{Endpoints: []api.Endpoint{
		{URL: "good", Verdicts: []api.Verdict{{Node: "a", Check: "up", Breaker: "closed"}, {Node: "b", Check: "unknown", Breaker: "closed"}}},
		{URL: "bad", Verdicts: []api.Verdict{{Node: "a", Check: "down", Breaker: "closed"}, {Node: "b", Check: "up", Breaker: "closed"}, {Node: "c", Check: "unknown", Breaker: "open"}}},
	}}}})
	good, bad := s.Upstreams[0].Endpoints[0].Verdicts, s.Upstreams[0].Endpoints[1].Verdicts
	if len(good) != 0 || len(bad) != 2 || bad[0].Node != "a" || bad[1].Node != "c" {
		t.Errorf("good %+v, bad %+v", good, bad)
	}
}

func TestMoreDataAndNodesMeanLongerPauses(t *testing.T) {
	topic := topic{interval: time.Second, perNode: 10 * time.Millisecond, nodes: func() int { return 100 }}
	if got := topic.pause(1000); got != 2*time.Second {
		t.Errorf("with 100 nodes: %v", got)
	}
	if got := topic.pause(10 * bytesPerSecond); got != 10*time.Second {
		t.Errorf("with much data: %v", got)
	}
}

func TestHealthThatNeverRestsCostsLessThanTwiceAsMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 1000*time.Minute)
		defer cancel()
		restless, loads := make(chan struct{}), 0
		go func() {
			for ctx.Err() == nil {
				select {
				case restless <- struct{}{}:
				case <-ctx.Done():
				}
			}
		}()
		topic := topic{interval: time.Minute, early: restless, load: func(context.Context) any { loads++; return nil }}
		newBroadcaster(nil).refreshUntil(ctx, topic)
		if loads < 1000 || loads > 1700 {
			t.Errorf("refreshed %d times in 1000 pauses", loads)
		}
	})
}

func TestADiagnosisIsDueWhenHealthChanges(t *testing.T) {
	h := healthWatch{changed: make(chan struct{}, 1)}
	due := func() bool {
		select {
		case <-h.changed:
			return true
		default:
			return false
		}
	}
	mesh := func(status string, rps float64) api.Mesh {
		return api.Mesh{Members: []api.MeshNode{{Node: api.Node{Name: "a"}, Status: status, Load: api.Load{RPS: rps}}}}
	}
	table := func(state string, inflight int) api.Status {
		return api.Status{Upstreams: []api.Upstream{{Name: "u", Endpoints: []api.Endpoint{{URL: "e", State: state, Healthy: state == "closed", Inflight: inflight}}}}}
	}
	h.observeMembers(mesh(api.MemberAlive, 1))
	h.observeTable(table("closed", 1))
	due()
	for _, step := range []struct {
		name    string
		observe func()
		want    bool
	}{
		{"more requests", func() { h.observeMembers(mesh(api.MemberAlive, 50)); h.observeTable(table("closed", 9)) }, false},
		{"a lost member", func() { h.observeMembers(mesh(api.MemberFailed, 50)) }, true},
		{"the same", func() { h.observeMembers(mesh(api.MemberFailed, 50)) }, false},
		{"an endpoint out of service", func() { h.observeTable(table("open", 0)) }, true},
		{"errors", func() { h.observeTraffic(api.Traffic{Total: api.TrafficRates{RPS: 100, Errors: 5}}) }, true},
		{"its return", func() { h.observeTable(table("closed", 0)) }, true},
	} {
		step.observe()
		if got := due(); got != step.want {
			t.Errorf("%s: due is %v", step.name, got)
		}
	}
}

func TestADiagnosisIsDueAgainSoonAfterAHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := healthWatch{changed: make(chan struct{}, 1)}
		traffic := api.Traffic{Regions: []api.RegionTraffic{{Routes: []api.RouteErrors{{Route: "shop", Hanging: 20}}}}}
		h.observeTraffic(traffic)
		h.observeTraffic(api.Traffic{})
		<-h.changed
		time.Sleep(5 * time.Second)
		if len(h.changed) == 0 {
			t.Error("no diagnosis is due once the doctor can see the recovery")
		}
	})
}
