package translate_test

import (
	"slices"
	"testing"

	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

func TestCallsInTheAreaOfATeamFailAndOtherCallsIgnoreItsRoutes(t *testing.T) {
	t.Parallel()
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(`
upstreams: [{name: up, endpoints: ["http://10.0.0.1"]}]
teams: [{name: a, uses: upstream/up, areas: [{hosts: "*.test", path_prefixes: /shop.Orders, listeners: https}]}]
routes:
  - {name: all, hosts: api.test, upstream: up}
  - {name: a.own, team: a, hosts: api.test, match: {path: /shop.Orders/Get}, upstream: up}
  - {name: a.stray, team: a, hosts: api.test, match: {path_prefix: /shop.Users}, upstream: up}`)})
	if err != nil {
		t.Fatal(err)
	}
	table, _ := routetable.Compile(file.Spec)
	mesh := translate.Mesh{Table: table, Upstreams: map[string]*translate.Upstream{"up": {CompiledUpstream: table.CompiledUpstream("up")}}}
	routes := routesOf(t, mesh.Target("api.test"))
	for path, want := range map[string]string{"/shop.Orders/Get": "team/a", "/shop.Orders/Put": "team/a", "/shop.Users/Get": "all"} {
		r := routes[slices.IndexFunc(routes, func(r *route.Route) bool { return fits(r.GetMatch(), path, nil) })]
		if isServed := r.GetRoute().GetCluster() == "up"; r.GetName() != want || isServed != (want == "all") {
			t.Errorf("%s: got %v, want the route %s", path, r, want)
		}
	}
}
