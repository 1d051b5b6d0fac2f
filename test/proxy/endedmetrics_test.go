package proxy_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// labelled reports whether any metric has that value of that label.
func (g *gateway) labelled(t *testing.T, label, value string) bool {
	t.Helper()
	families, err := g.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if labelsOf(m.GetLabel())[label] == value {
				return true
			}
		}
	}
	return false
}

// routeTo returns a table with a route for all requests and its upstream.
func routeTo(route, upstream, addr string) *routetable.Spec {
	spec := toUpstream(addr)
	spec.Routes[0], spec.Upstreams[0].Name = routetable.Route{Name: route, Upstream: upstream}, upstream
	return spec
}

func compile(t *testing.T, spec *routetable.Spec) *routetable.Table {
	t.Helper()
	table, problems := routetable.Compile(spec)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	return table
}

func TestMetricsEndWithTheirRouteOrUpstream(t *testing.T) {
	up := startRecorder(t, nil)
	for _, c := range []struct {
		name, label, value string
		next               *routetable.Spec
	}{
		{"an empty table", "route", "all", new(routetable.Spec)},
		{"another route", "route", "all", routeTo("other", "up", up.addr)},
		{"another upstream", "upstream", "up", routeTo("all", "other", up.addr)},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := startGateway(t, dataplane.Config{}, routeTo("all", "up", up.addr))
			g.get(t, "/")
			poll.True(t, func() bool { return g.Load().Inflight == 0 && g.labelled(t, c.label, c.value) })
			g.Publish(compile(t, c.next), nil)
			if g.labelled(t, c.label, c.value) {
				t.Errorf("the %s %s is gone, but has metrics", c.label, c.value)
			}
		})
	}
}

func TestMetricsOfARouteOnTrialEndWithTheTrial(t *testing.T) {
	g := startGateway(t, dataplane.Config{}, fixed("a", "old"))
	tr := try(t, g, fixed("a", "old"), fixed("added", "new"), 0)
	g.get(t, "/added", dataplane.PreviewHeader+": "+previewSecret)
	poll.True(t, func() bool { return g.Load().Inflight == 0 && g.labelled(t, "route", "added") })
	g.Publish(tr.store.Table(), nil)
	if g.labelled(t, "route", "added") {
		t.Error("the route of a trial that has ended has metrics")
	}
}

func TestATableThatKeepsAllRoutesDoesNotReadTheirMetrics(t *testing.T) {
	const routes = 500
	spec := new(routetable.Spec)
	for i := range routes {
		spec.Routes = append(spec.Routes, fixed(fmt.Sprint("r", i), "ok").Routes...)
	}
	g := startGateway(t, dataplane.Config{}, spec)
	for _, r := range spec.Routes {
		g.get(t, "/"+r.Name)
	}
	var next []*routetable.Table
	for _, name := range []string{"a", "r25a", "z"} {
		spec.Routes = append(spec.Routes, fixed(name, "ok").Routes...)
		next = append(next, compile(t, spec))
	}
	got := testing.AllocsPerRun(len(next)-1, func() { // it runs once more
		g.Publish(next[0], nil)
		next = next[1:]
	})
	if got >= routes {
		t.Errorf("an added route takes %.0f allocations, want fewer than the %d routes", got, routes)
	}
}

func TestTrafficOfARemovedRouteEndsWithALaterTable(t *testing.T) {
	traffic := telemetry.NewTraffic()
	g := startGateway(t, dataplane.Config{Traffic: traffic}, fixed("removed", "ok"))
	g.get(t, "/removed")
	poll.True(t, func() bool { return g.Load().Inflight == 0 })
	traffic.Advance(time.Time{})
	removed := traffic.Series("removed")
	for _, body := range []string{"first", "second"} {
		g.publish(t, fixed("other", body))
		if traffic.Routes()["removed"].Requests != 1 {
			t.Fatalf("with the %s table the last request is not counted any more", body)
		}
	}
	for range telemetry.Window / telemetry.SlotLength {
		traffic.Advance(time.Time{})
	}
	g.publish(t, fixed("other", "third"))
	if traffic.Series("removed") == removed {
		t.Error("the counters are kept")
	}
}

func TestMetricsCanBeReadWhenTwoRegionsHaveTheSameAddress(t *testing.T) {
	up := startRecorder(t, nil)
	spec, url := toUpstream(up.addr), "http://"+up.addr
	spec.Upstreams[0].Endpoints = []routetable.Endpoint{{URL: url, Region: "east"}, {URL: url, Region: "west"}}
	if g := startGateway(t, dataplane.Config{}, spec); !g.labelled(t, "endpoint", url) {
		t.Errorf("no metric has the endpoint %s", url)
	}
}
