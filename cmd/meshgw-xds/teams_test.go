package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestRealEnvoyLeavesTheAreasOfTeamsToTheNodes(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	service := startService(t, "app")
	platform := openRoute(service) + `  - {name: site, hosts: shop.example, match: {path_prefix: /site}, upstream: app}
  - {name: orders.api, hosts: shop.example, match: {path_prefix: /v1/orders}, upstream: app}
  - {name: orders.open, hosts: a.orders.example, upstream: app}
teams:
  - name: orders
    uses: upstream/app
    areas:
      - {hosts: shop.example, path_prefixes: /v1/orders, allow: 192.0.2.0/24}
      - {hosts: "*.orders.example"}
      - {hosts: other.example, path_prefixes: /Empty/}
      - {path_prefixes: /everywhere}
`
	n.Apply(platform + "  - {name: gone, areas: [{hosts: gone.example}]}")
	if _, err := n.Admin.WithTeam("gone").Apply(t.Context(), []byte("routes: [{name: gone.a, hosts: gone.example, respond: {status: 204}}]"), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Admin.Apply(t.Context(), []byte(platform), api.ApplyOptions{Prune: true}); err != nil {
		t.Fatal(err)
	}
	f := startFeeder(t, n, "--envoy")
	envoy := startEnvoy(t, f)
	at := func(url string) request {
		host, path, _ := strings.Cut(url, "/")
		return request{method: "GET", target: "/" + path, host: host}
	}
	for url := range strings.FieldsSeq("shop.example/ shop.example/site shop.example/v1/orders2 other.example/v1/orders orders.example/ gone.example/") {
		envoy.await(t, at(url), "app", true)
	}
	for url := range strings.FieldsSeq("shop.example/v1/orders shop.example/v1/orders/1 shop.example/V1/Orders shop.example/v1/orders.json " +
		"shop.example/v1/orders;x shop.example/index.php/v1/orders shop.example:80/v1/orders a.orders.example/ b.c.orders.example/x " +
		"other.example/empty other.example/Empty/x shop.example/everywhere other.example/everywhere unknown.example/everywhere/x") {
		byNode, byEnvoy := at(url).send(n.Listen.HTTP), at(url).send(envoy.address)
		if byEnvoy.isDirect() || byEnvoy.status != byNode.status || (byNode.status == 200) != (url == "a.orders.example/") {
			t.Errorf("%s: got %+v from Envoy, and %+v from the node", url, byEnvoy, byNode)
		}
	}
	ways := fmt.Sprint(strings.Fields(output(t, "routes", "--node", n.Admin.Base())))
	if !strings.Contains(ways, "orders.open nodes team site direct") {
		t.Errorf("the command routes prints %s", ways)
	}
	checkNoRejection(t, f)
}
