package admin_test

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin"
)

// reportingNode is a node with admin.TrafficReports. Its history says what was asked for.
type reportingNode struct{ node }

func (n *reportingNode) BusiestTraffic(context.Context) api.Traffic {
	return api.Traffic{Routes: []api.RouteTraffic{{Route: "busiest"}}}
}

func (n *reportingNode) TrafficHistory(_ context.Context, o api.TrafficHistoryOptions) (api.TrafficHistory, error) {
	asked := "node " + o.Node
	if o.Mesh {
		asked = "mesh"
	}
	if o.Route != nil {
		asked += " route " + *o.Route
	}
	return api.TrafficHistory{Unanswered: []api.Unanswered{{Reason: asked}}}, nil
}

func startReporting(t *testing.T) (url string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &reportingNode{}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- admin.New(n, n, nil, false, prometheus.NewRegistry(), zerolog.Nop()).Serve(ctx, ln) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return "http://" + ln.Addr().String()
}

func TestTheHistoryOfTrafficIsChosenByTheQuery(t *testing.T) {
	url := startReporting(t) + "/v1/traffic/history"
	for query, want := range map[string]string{
		"":                      `"node "`,
		"?mesh=1":               `"mesh"`,
		"?node=b":               `"node b"`,
		"?mesh=1&route=orders":  `"mesh route orders"`,
		"?route=":               `"node  route "`,
		"?mesh=perhaps":         "must be 1, 0, true or false",
		"?mesh=1&node=b":        "exclude each other",
		"?mesh=0&node=b&route=": `"node b route "`,
	} {
		if _, body := ask(t, "GET", url+query, ""); !strings.Contains(body, want) {
			t.Errorf("%s: %s", query, body)
		}
	}
	if resp, body := ask(t, "GET", start(t, &node{}, nil, false)+"/v1/traffic/history", ""); resp.StatusCode != 501 {
		t.Errorf("of a node without a history: %d %s", resp.StatusCode, body)
	}
}
