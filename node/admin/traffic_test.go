package admin_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin"
)

func (n *node) BusiestTraffic(context.Context) api.Traffic {
	return api.Traffic{Routes: []api.RouteTraffic{{Route: "busiest"}}}
}

func (n *node) TrafficHistory(_ context.Context, o api.TrafficHistoryOptions) (api.TrafficHistory, error) {
	asked := "node " + o.Node
	if o.Mesh {
		asked = "mesh"
	}
	if o.Route != nil {
		asked += " route " + *o.Route
	}
	return api.TrafficHistory{Unanswered: []api.Unanswered{{Reason: asked}}}, nil
}

func TestTheHistoryOfTrafficIsChosenByTheQuery(t *testing.T) {
	url := start(t, &node{}, nil, false) + "/v1/traffic/history"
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
}

func TestTrafficIsOfTheNodeOrOfAll(t *testing.T) {
	n := &node{}
	server := httptest.NewServer(admin.New(n, n, nil, false, prometheus.NewRegistry(), zerolog.Nop()))
	t.Cleanup(server.Close)
	c, err := api.New(server.URL, "", http.DefaultClient)
	if err != nil {
		t.Fatal(err)
	}
	for mesh, want := range map[bool]int{false: 1, true: 2} {
		traffic, err := c.Traffic(t.Context(), mesh)
		if err != nil || len(traffic.Nodes) != want || traffic.Routes[0].RPS != 10 {
			t.Errorf("mesh %v: got %+v, %v", mesh, traffic, err)
		}
	}
}
