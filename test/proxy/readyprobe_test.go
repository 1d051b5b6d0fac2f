package proxy_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
)

func TestTheReadyRouteFollowsADrain(t *testing.T) {
	t.Parallel()
	spec := &routetable.Spec{Routes: []routetable.Route{
		{Name: "ready", Match: []routetable.Match{{Path: "/ready"}}, Respond: &routetable.Respond{Status: 200}},
		{Name: "other", Match: []routetable.Match{{PathPrefix: "/"}}, Respond: &routetable.Respond{Status: 204}},
		{Name: "closed", Match: []routetable.Match{{Path: "/readyz"}}, Respond: &routetable.Respond{Status: 404}},
	}}
	g := startGateway(t, dataplane.Config{}, spec)
	for _, tt := range []struct {
		draining bool
		path     string
		want     int
	}{
		{false, "/ready", 200}, {true, "/ready", 503}, {true, "/", 204}, {true, "/ready/steady", 204}, {true, "/readyz", 404}, {false, "/ready", 200},
	} {
		g.SetDraining(tt.draining)
		if resp, _, err := g.dial(t).send("GET " + tt.path + " HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); err != nil || resp.StatusCode != tt.want {
			t.Errorf("draining %v, %s: %v, status %d, want %d", tt.draining, tt.path, err, resp.StatusCode, tt.want)
		}
	}
}

func TestAHealthCheckOfANodeThatIsNotReadyIsNoFailedRequest(t *testing.T) {
	t.Parallel()
	ready := routetable.Route{Name: "ready", Respond: &routetable.Respond{Status: 200}}
	for _, tt := range []struct {
		name, path string
		routes     []routetable.Route
		failures   uint64
	}{
		{"a starting node", "/ready", []routetable.Route{ready}, 0},
		{"a node without routes", "/readyz", nil, 0},
		{"a client at a node without routes", "/orders", nil, 1},
	} {
		traffic := telemetry.NewTraffic()
		cfg := dataplane.Config{Traffic: traffic, IsStarting: func() bool { return true }}
		c := startGateway(t, cfg, &routetable.Spec{Routes: tt.routes}).dial(t)
		resp, _, err := c.send("GET " + tt.path + " HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET")
		if err != nil || resp.StatusCode != 503 {
			t.Fatalf("%s: got %v and the error %v, want 503", tt.name, resp, err)
		}
		// The first request has been counted when the second one is answered.
		if _, _, err := c.send("GET /ready HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); err != nil {
			t.Fatal(err)
		}
		if got := traffic.Failures(); got[""]+got["ready"] != tt.failures {
			t.Errorf("%s: the failures are %v, want %d", tt.name, got, tt.failures)
		}
	}
}
