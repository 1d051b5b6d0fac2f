package traffic

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
)

func TestEachRegionOfALargeMeshReportsAllOf200Routes(t *testing.T) {
	const routes = 200
	var nodes []*Reports
	callAll := func(_ context.Context, _ string, request []byte) (all []calls.Result) {
		for _, n := range nodes {
			data, err := n.Serve(request)
			all = append(all, calls.Result{Node: n.cfg.Node, Data: data, Err: err})
		}
		return all
	}
	for i, region := range []string{"eu", "eu", "us"} {
		counts := telemetry.NewTraffic()
		for r := range routes {
			for range routes - r {
				fails := i == 0 && r == routes-1
				counts.Series(fmt.Sprintf("r%03d", r)).AddRequest(telemetry.Request{Failed: fails})
			}
		}
		counts.Advance(time.Time{})
		cfg := Config{Now: time.Now, Node: fmt.Sprint(i), Region: region, Members: func() int { return 100 }, CallAll: callAll}
		nodes = append(nodes, New(cfg, counts))
	}
	one := 1 / telemetry.SlotLength.Seconds()
	want := map[string]api.RouteErrors{
		"eu": {Route: "r199", RPS: 2 * one, Errors: one},
		"us": {Route: "r199", RPS: one},
	}
	regions := nodes[0].BusiestTraffic(t.Context()).Regions
	if len(regions) != len(want) {
		t.Fatalf("got %d regions, want %d", len(regions), len(want))
	}
	for _, r := range regions {
		if len(r.Routes) != routes {
			t.Fatalf("%s has %d routes, want %d", r.Region, len(r.Routes), routes)
		}
		if got := r.Routes[routes-1]; got != want[r.Region] {
			t.Errorf("the quietest route of %s is %+v, want %+v", r.Region, got, want[r.Region])
		}
	}
}

func TestARegionWhoseRequestsAllHangReportsThem(t *testing.T) {
	counts := telemetry.NewTraffic()
	counts.Series("shop").BeginWait()
	for range 5 {
		counts.Advance(time.Now())
	}
	var node *Reports
	callAll := func(_ context.Context, _ string, request []byte) []calls.Result {
		data, err := node.Serve(request)
		const ofOlderNode = `{"node":"b","region":"eu","routes":{}}`
		return []calls.Result{{Node: "a", Data: data, Err: err}, {Node: "b", Data: []byte(ofOlderNode)}}
	}
	node = New(Config{Now: time.Now, Node: "a", Region: "eu", Members: func() int { return 2 }, CallAll: callAll}, counts)
	got := node.BusiestTraffic(t.Context()).Regions[0].Routes
	if want := (api.RouteErrors{Route: "shop", Hanging: 1}); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
