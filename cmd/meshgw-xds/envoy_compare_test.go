package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

var (
	comparedTables = flag.Int("tables", 12, "number of route tables on which a node and Envoy are compared")
	comparisonSeed = flag.Uint64("seed", 1, "seed of the comparison of a node and Envoy")
)

func TestRealEnvoyAnswersLikeANode(t *testing.T) {
	t.Parallel()
	const requestsPerTable = 400
	n := startNodeForEnvoy(t, "a", "eu", "--trusted-proxies", "192.0.2.0/24", "--forwarded-headers", "remote-user")
	needs.LoopbackAddresses(t)
	g := generator{rand.New(rand.NewPCG(*comparisonSeed, 0)), startService(t, "app").Listener.Addr().String()}
	f := startFeeder(t, n, "--envoy")
	envoy := startEnvoy(t, f)
	direct, differences := 0, 0
	for i := range *comparedTables {
		// The routes are added one by one, so that ties depend on their age. The node refuses some of them.
		upstreams := list{g.upstream("u0"), g.upstream("u1"), g.upstream("u2"), object{"name": "mark", "endpoints": list{"http://" + g.service}}}
		routes := list{}
		if err := tryApply(t, n, upstreams, routes); err != nil {
			t.Fatal(err)
		}
		for _, number := range g.Perm(routesPerTable) {
			if more := append(routes, g.route(fmt.Sprint("r", number))); tryApply(t, n, upstreams, more) == nil {
				routes = more
			}
		}
		version := fmt.Sprint(i)
		mark := object{"name": "mark", "hosts": list{"mark.test"}, "upstream": "mark", "exempt_from": allRoutes()}
		mark["response_headers"] = object{"set": object{"x-table": version}}
		if err := tryApply(t, n, upstreams, append(routes, mark)); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "Envoy has the table", func() bool {
			got := request{method: "GET", target: "/", host: "mark.test"}.send(envoy.address)
			return got.isDirect() && got.fields.Get("X-Table") == version
		})

		for range requestsPerTable {
			r := g.request()
			byNode, byEnvoy := r.send(n.Listen.HTTP), r.send(envoy.address)
			if byEnvoy.isDirect() {
				direct++
			}
			if want, got := outcome(byNode), outcome(byEnvoy); got != want || byNode.err != nil {
				t.Errorf("table %d, %+v:\nnode:  %s\nEnvoy: %s", i, r, want, got)
				differences++
			}
			if differences == 5 {
				t.Fatalf("routes: %v\nupstreams: %v", routes, upstreams)
			}
		}
	}
	total := *comparedTables * requestsPerTable
	t.Logf("%d of %d requests were direct", direct, total)
	if direct < total/20 {
		t.Error("too few requests were direct")
	}
	checkNoRejection(t, f)
}

func tryApply(tb testing.TB, n *nodetest.Node, upstreams, routes list) error {
	tb.Helper()
	file, err := json.Marshal(object{"upstreams": upstreams, "routes": routes})
	if err != nil {
		tb.Fatal(err)
	}
	_, err = n.Admin.Apply(tb.Context(), file, api.ApplyOptions{Prune: true})
	return err
}

// outcome describes what must be equal with and without Envoy.
func outcome(a answer) string {
	text := fmt.Sprint(a.err, a.status, a.fields["X-Route"], a.fields["X-Text"], a.fields["X-Private"], a.Host, a.Target)
	for _, name := range slices.Sorted(maps.Keys(a.Header)) {
		if !slices.Contains([]string{"Via", "X-Request-Id", "X-Envoy-External-Address", "Content-Length"}, name) {
			text += fmt.Sprintf(" %s=%s", name, strings.Join(a.Header[name], ","))
		}
	}
	return text
}
