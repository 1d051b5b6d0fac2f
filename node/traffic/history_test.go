package traffic_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/traffic"
)

var start = time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)

// counted is a window with requests of 5 ms, of which some fail.
func counted(requests, errors int) telemetry.Count {
	traffic := telemetry.NewTraffic()
	for i := range requests {
		r := telemetry.Request{Took: 5 * time.Millisecond, Status: 200, In: 1, Out: 10}
		if i < errors {
			r.Status, r.Failed, r.Took = 502, true, time.Second
		}
		traffic.Series("r").AddRequest(r)
	}
	traffic.Advance(time.Time{})
	return traffic.Routes()["r"]
}

func TestTheLastHourIsKeptInSteps(t *testing.T) {
	h := traffic.NewHistory()
	fine, failing := counted(100, 0), counted(100, 50)
	now := start
	for range 6 * 90 { // 90 minutes of windows
		now = now.Add(telemetry.Window)
		count := fine
		if now.Sub(start) > 80*time.Minute {
			count = failing
		}
		h.Add(now, map[string]telemetry.Count{"orders": count, "": fine}, .25)
	}
	total, orders := h.Total(now), h.Route("orders", now)
	if len(total.Points) != traffic.Steps || !total.Start.Equal(now.Add(-(traffic.Steps-1)*traffic.Step)) {
		t.Fatalf("%d points from %v", len(total.Points), total.Start)
	}
	for i, p := range total.Points[:traffic.Steps-1] {
		errors := 0
		if total.Start.Add(time.Duration(i)*traffic.Step).Sub(start) >= 80*time.Minute {
			errors = 150
		}
		if p.Seconds != 30 || p.Requests != 600 || int(p.Errors) != errors || p.Status.ServerError != float64(errors) || p.Status.Success != float64(600-errors) || p.CPU != .25 {
			t.Fatalf("step %d: %+v", i, p)
		}
		if o := orders.Points[i]; o.Requests != 300 || int(o.Errors) != errors || o.BytesIn != 300 || o.BytesOut != 3000 || (o.P99 > 900) != (errors > 0) {
			t.Fatalf("step %d of a route: %+v", i, o)
		}
	}
	if p := h.Route("other", now).Points[0]; p != (api.TrafficPoint{Seconds: 30}) {
		t.Errorf("a route without requests has %+v", p)
	}
}

func TestAYoungNodeDoesNotClaimAnIdleHour(t *testing.T) {
	h := traffic.NewHistory()
	if got := h.Total(start); len(got.Points) != 1 {
		t.Errorf("at first: %d points", len(got.Points))
	}
	h.Add(start.Add(time.Minute), map[string]telemetry.Count{"r": counted(5, 0)}, 0)
	if got := h.Total(start.Add(3 * time.Minute)); len(got.Points) != 6 || !got.Start.Equal(start.Add(30*time.Second)) {
		t.Errorf("%d points from %v", len(got.Points), got.Start)
	}
}

func TestMemoryIsBoundedByRoutes(t *testing.T) {
	h := traffic.NewHistory()
	count, routes := counted(1, 0), map[string]telemetry.Count{}
	for i := range traffic.MaxRoutes + 100 {
		routes[fmt.Sprint(i)] = count
	}
	h.Add(start, routes, 0)
	kept := 0
	for route := range routes {
		kept += int(h.Route(route, start).Points[0].Requests)
	}
	if total := h.Total(start).Points[0].Requests; kept != traffic.MaxRoutes || total != traffic.MaxRoutes+100 {
		t.Errorf("%d routes are kept, %d requests in all", kept, total)
	}
	later := start.Add(2*time.Hour + traffic.Step/2)
	h.Add(later, map[string]telemetry.Count{"new": count}, 0)
	if got := h.Route("new", later).Points; got[len(got)-1].Requests != 1 {
		t.Error("idle routes leave no room for a new one")
	}
}

func TestNodesAddUpAtTheSameTimes(t *testing.T) {
	older, younger := traffic.NewHistory(), traffic.NewHistory()
	now := start.Add(5 * time.Minute)
	older.Add(start.Add(time.Minute), map[string]telemetry.Count{"r": counted(10, 0)}, .5)
	for _, h := range []*traffic.History{older, younger} {
		h.Add(now, map[string]telemetry.Count{"r": counted(10, 5)}, .25)
	}
	sum := traffic.MergeHistories(now, []api.TrafficHistory{younger.Total(now), older.Total(now)})
	last := sum.Points[len(sum.Points)-2] // a window that ends now belongs to the step before
	if first := sum.Points[0]; !sum.Start.Equal(older.Total(now).Start) || first.Requests != 10 || first.CPU != .5 || last.Requests != 20 || last.Errors != 10 || last.CPU != .25 {
		t.Errorf("from %v: %+v", sum.Start, sum.Points)
	}
	strange := api.TrafficHistory{Start: start.Add(100 * time.Hour), Points: make([]api.TrafficPoint, 5)}
	if got := traffic.MergeHistories(now, []api.TrafficHistory{{}, strange}); len(got.Points) > traffic.Steps {
		t.Errorf("a peer with a wrong clock adds %d points", len(got.Points))
	}
	if got := traffic.MergeHistories(now, nil); len(got.Points) != 1 {
		t.Errorf("nobody has %d points", len(got.Points))
	}
}

func TestSteadyTrafficDoesNotDropAtTheEnd(t *testing.T) {
	nodes := []*traffic.History{traffic.NewHistory(), traffic.NewHistory()}
	for second := range 300 {
		now := start.Add(time.Duration(second) * time.Second)
		var all []api.TrafficHistory
		for i, h := range nodes {
			if second%10 == 3+4*i { // the windows of the nodes end at different times
				h.Add(now, map[string]telemetry.Count{"r": counted(100, 0)}, 0)
			}
			all = append(all, h.Total(now))
		}
		if second < 120 {
			continue
		}
		points := traffic.MergeHistories(now, all).Points
		if points[len(points)-1].Seconds == 0 {
			points = points[:len(points)-1]
		}
		for _, p := range points[len(points)-2:] {
			if rate := float64(p.Requests) / p.Seconds; rate != 20 {
				t.Fatalf("after %d s, the history ends with %v requests/s, want 20", second, rate)
			}
		}
	}
}
