package dataplane_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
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

func TestMetricsEndWithTheirRoute(t *testing.T) {
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	g.dial(t).send("GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n").answer("GET")
	waitFor(t, func() bool { return g.labelled(t, "route", "all") && g.labelled(t, "upstream", "up") })
	none, err := routetable.Compile(new(routetable.Spec))
	if err != nil {
		t.Fatal(err)
	}
	g.Publish(none)
	g.EndMetrics()
	if g.labelled(t, "route", "all") || g.labelled(t, "upstream", "up") {
		t.Error("a route and an upstream that are gone still have metrics")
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
