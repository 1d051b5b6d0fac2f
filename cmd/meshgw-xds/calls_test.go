package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

func TestAnUpstreamIsCalledInTheRegionOfTheClient(t *testing.T) {
	t.Parallel()
	all := startServers(t, "eu-1", "us-1", "us-drained")
	n := startNode(t, "node", "eu")
	n.Apply(fmt.Sprintf(`{upstreams: [{name: orders, protocol: h2c, endpoints: %s}]}`,
		strings.Replace(endpoints(all), "region: us}]", "region: us, weight: 0}]", 1)))
	f := startFeeder(t, n, "--upstreams", "orders")
	for region, want := range map[string]string{"eu": "eu-1", "us": "us-1", "elsewhere": "eu-1"} {
		c := dial(t, "xds:///orders", region, f.address)
		for range 20 {
			if got, err := call(c); got != want {
				t.Fatalf("a client in %s: got %q, %v; want %q", region, got, err, want)
			}
		}
	}
}

func TestAHostIsCalledByItsRoutes(t *testing.T) {
	t.Parallel()
	all := startServers(t, "eu-old", "eu-new", "eu-beta")
	n := startNode(t, "node", "eu")
	n.Apply(fmt.Sprintf(`
upstreams:
  - {name: old, protocol: h2c, endpoints: %s}
  - {name: new, protocol: h2c, endpoints: %s}
  - {name: beta, protocol: h2c, endpoints: %s}
  - {name: private, protocol: h2c, endpoints: ["http://127.0.0.1:9"]}
limits: [{name: few, rate: 1/s}]
routes:
  - {name: split, hosts: ["*.example.com"], match: [{path_prefix: /shop.Orders}], split: [{upstream: old, weight: 1}, {upstream: new, weight: 1}]}
  - {name: beta, hosts: [api.example.com], match: [{headers: [{name: x-beta, value: "1"}]}], upstream: beta}
  - {name: admin, hosts: [api.example.com], match: [{headers: [{name: x-admin, value: "1"}]}], upstream: old, auth: [{api_key: {}}]}
  - {name: limited, hosts: [api.example.com], match: [{headers: [{name: x-limited, value: "1"}]}], upstream: old, limits: [few], exempt_from: [admin]}
  - {name: private, hosts: [api.example.com], match: [{headers: [{name: x-private, value: "1"}]}], upstream: private}
`, endpoints(all[:1]), endpoints(all[1:2]), endpoints(all[2:])))
	f := startFeeder(t, n, "--upstreams", "old,new,beta")
	c := dial(t, "xds:///api.example.com", "eu", f.address)
	by := map[string]int{}
	for range 200 {
		name, err := call(c)
		if err != nil {
			t.Fatal(err)
		}
		by[name]++
	}
	if by["eu-old"] < 50 || by["eu-new"] < 50 || len(by) != 2 {
		t.Errorf("a split in halves: got %v", by)
	}
	if got, err := call(c, "x-beta", "1"); got != "eu-beta" {
		t.Errorf("with the header of a route: got %q, %v", got, err)
	}
	for _, header := range []string{"x-admin", "x-limited", "x-private"} {
		if got, err := call(c, header, "1"); status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s: got %q, %v; want PermissionDenied", header, got, err)
		}
	}
	for _, reason := range []string{"it has auth", "it has limits", "--upstreams does not name private"} {
		if !strings.Contains(f.Log(), reason) {
			t.Errorf("the log does not say %q", reason)
		}
	}
}

func TestAnUnknownNameFailsAtOnceAndIsNamed(t *testing.T) {
	t.Parallel()
	all := startServers(t, "eu-1")
	n := startNode(t, "node", "eu")
	table := `{upstreams: [{name: %s, protocol: h2c, endpoints: ` + endpoints(all) + `}], routes: [{name: any, upstream: %[1]s}]}`
	n.Apply(fmt.Sprintf(table, "orders"))
	f := startFeeder(t, n, "--upstreams", "orders,cart")
	if _, err := call(dial(t, "xds:///orders", "eu", f.address)); err != nil {
		t.Fatal(err) // and what is done only once is done
	}
	c := dial(t, "xds:///cart", "eu", f.address)
	begun := time.Now()
	_, err := call(c)
	took := time.Since(begun)
	const missingResourceTimeout = 15 * time.Second // after which grpc-go fails the call by itself
	if status.Code(err) != codes.Unavailable || took >= missingResourceTimeout {
		t.Errorf("got %v after %v", err, took)
	}
	// grpc-go first makes calls fail with a general message, and sets the reason a moment later.
	poll.NoError(t, "an error with the unknown name", func() error {
		if _, failure := call(c); status.Code(failure) != codes.Unavailable || !strings.Contains(failure.Error(), `"cart"`) {
			return fmt.Errorf("the call returns %w", failure)
		}
		return nil
	})
	if !strings.Contains(f.Log(), `"upstreams":["cart"]`) {
		t.Error("the log does not name the upstream that the table lacks")
	}
	if metrics := f.get(t, "/metrics"); !strings.Contains(metrics, "meshgw_xds_unknown_names_total 1\n") {
		t.Errorf("it was not counted:\n%s", metrics)
	}
	n.Apply(fmt.Sprintf(table, "cart"))
	awaitAnswer(t, c, "eu-1")
}

// get returns a page of the port for operators.
func (f *feeder) get(t *testing.T, path string) string {
	t.Helper()
	resp, err := http.Get("http://" + f.metrics + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func TestClientsFollowTheDrainOfAnEndpoint(t *testing.T) {
	t.Parallel()
	n := startNode(t, "node", "eu")
	table := `{upstreams: [{name: orders, protocol: h2c, endpoints: ` + endpoints(startServers(t, "eu-1", "eu-2")) + `}]}`
	n.Apply(table)
	upstreams, err := n.Admin.Upstreams(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c := dial(t, "xds:///orders", "eu", startFeeder(t, n, "--upstreams", "orders").address)
	awaitServers := func(want int) {
		t.Helper()
		poll.Until(t, fmt.Sprintf("%d servers get calls", want), func() bool {
			servers := map[string]bool{}
			for range 50 {
				name, err := call(c)
				if err != nil {
					t.Fatal(err)
				}
				servers[name] = true
			}
			return len(servers) == want
		})
	}
	awaitServers(2)
	scope := api.EndpointScope{URL: upstreams[0].Endpoints[0].URL}
	if _, err := n.Admin.DrainEndpoint(t.Context(), api.EndpointDrainRequest{EndpointScope: scope}, false); err != nil {
		t.Fatal(err)
	}
	n.Apply(table)
	awaitServers(1)
	if _, err := n.Admin.UndrainEndpoint(t.Context(), scope); err != nil {
		t.Fatal(err)
	}
	awaitServers(2)
}
