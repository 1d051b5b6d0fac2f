package proxytest_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature/maintenance"
	"github.com/meshgw/meshgw/test/proxytest"
)

const routes = `
upstreams: [{name: shop, endpoints: ["${SERVICE}"]}]
routes: [{name: shop, upstream: shop}]
`

func TestGatewaysOfAMeshShareStatesAndServices(t *testing.T) {
	var mesh proxytest.Mesh
	start := func(name string) *proxytest.Gateway {
		cfg := proxytest.Config{Routes: routes, Service: http.NotFoundHandler(), Mesh: &mesh, Plane: dataplane.Config{Node: name}}
		return proxytest.Start(t, cfg, maintenance.New)
	}
	expect := func(g *proxytest.Gateway, want int) {
		t.Helper()
		if got := g.Get("/", "Host: shop.example").Status; got != want {
			t.Errorf("got status %d, want %d", got, want)
		}
	}
	a, b, c := start("a"), start("b"), start("c")

	mesh.CutOff("c", true)
	result, err := a.Admin("maintenance", "POST /on", api.MaintenanceRequest{Host: "shop.example"})
	if err != nil {
		t.Fatal(err)
	}
	if got := result.(api.MaintenanceChange); got.Confirmed != 2 || !slices.Equal(got.Unconfirmed, []string{"c"}) {
		t.Errorf("got %+v, want confirmations from all nodes but c", got)
	}
	expect(b, http.StatusServiceUnavailable)
	expect(c, http.StatusNotFound)

	mesh.CutOff("c", false)
	if err := mesh.Sync(); err != nil {
		t.Fatal(err)
	}
	expect(c, http.StatusServiceUnavailable)
	if got := start("d").Metric("meshgw_maintenance_hosts"); got != 1 {
		t.Errorf("a new gateway has %v hosts in maintenance mode, want 1", got)
	}
}
