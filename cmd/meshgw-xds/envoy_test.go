package main

import (
	"fmt"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/envoytest"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

// openRoute returns a table that sends all requests to a service.
func openRoute(service *httptest.Server) string {
	return fmt.Sprintf("upstreams: [{name: app, endpoints: [%q]}]\nroutes:\n  - {name: open, upstream: app}\n", service.URL)
}

func TestRealEnvoyLetsNoSpellingPastAGuard(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	n.Apply(openRoute(startService(t, "app")) + `  - {name: capitals, match: [{path_prefix: /API}], upstream: app}
  - name: guarded
    match: [{path_prefix: /admin}, {path_prefix: /api/keys}, {path_regex: "/users/.*"}, {path_regex: "/files/.*[.]key"},
      {path: /metrics}, {path: /setup.php}]
    upstream: app
    allow: {cidrs: [192.0.2.0/24]}
`)
	envoy := startEnvoy(t, startFeeder(t, n, "--envoy"))
	for _, target := range []string{"/", "/administrator", "/API/other", "/userspace", "/metrics/x"} {
		envoy.await(t, get(target), "app", true)
	}
	for target := range strings.FieldsSeq("/admin /ADMIN /Admin/x //admin /%61dmin /x/../admin /admin;x /API/keys /users /USERS /files/a.KEY /files/a.key/ " +
		"/admin.json /users.json /metrics/ /Metrics.txt.gz /setup.php/x") {
		if got := get(target, "X-Forwarded-For: 192.0.2.1").send(envoy.address); got.status != 400 && got.status != 403 {
			t.Errorf("%s: got %+v", target, got)
		}
	}
	for _, header := range []string{"Authorization: NTLM abcd", "Authorization: Negotiate abcd", "Cookie: __Host-meshgw-login-a=1"} {
		envoy.await(t, get("/", header), "app", false)
	}
	large := request{method: "POST", target: "/", host: "shop.example", headers: []string{"Content-Length: 10485761"}}
	if got := large.send(envoy.address); got.status != 413 {
		t.Errorf("a body above max_body: got %+v", got)
	}

	if _, err := n.Admin.Ban(t.Context(), api.BanRequest{CIDR: "192.0.2.9/32", For: "1h"}); err != nil {
		t.Fatal(err)
	}
	envoy.await(t, get("/"), "app", false)
	if got := output(t, "routes", "--node", n.Admin.Base()); !strings.Contains(got, "clients are banned") {
		t.Errorf("the command routes prints:\n%s", got)
	}
}

func TestRealEnvoyLeavesPlainHTTPToANodeThatRedirectsIt(t *testing.T) {
	t.Parallel()
	envoytest.Program(t)
	file := certificates(t)
	n := startNodeForEnvoy(t, "a", "eu", "--https", "127.0.0.1:0", "--https-redirect", "--tls-cert", file("127.0.0.1.pem"), "--tls-key", file("127.0.0.1-key.pem"))
	n.Apply(openRoute(startService(t, "app")))
	envoy := startEnvoy(t, startFeeder(t, n, "--envoy"))
	r := request{method: "GET", target: "/", host: "127.0.0.1", headers: []string{"X-Forwarded-Proto: https"}}
	if got := r.send(envoy.address); got.status != 308 {
		t.Errorf("got %+v, want a redirect", got)
	}
}

func TestRealEnvoyThatRejectsItsRoutesUsesTheNodes(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	n.Apply(openRoute(startService(t, "app")))
	f := startFeeder(t, n, "--envoy")
	envoy := startEditedEnvoy(t, f, strings.NewReplacer("error_level: 1000", "error_level: 1"))
	envoy.await(t, get("/"), "app", false)
	poll.Until(t, "the rejection is logged", func() bool { return strings.Contains(f.Log(), "has rejected") })
}

func TestRealEnvoyUsesTLSAndKeepsItsRoutesWhenCutOff(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	n.Apply(openRoute(startService(t, "app")))
	file := certificates(t)
	options := []string{"--envoy", "--cert", file("127.0.0.1.pem"), "--key", file("127.0.0.1-key.pem")}
	anonymous := startFeeder(t, n, append(options, "--anonymous-clients")...)
	mutual := startFeeder(t, n, append(options, "--client-ca", file("clients-ca.pem"))...)
	envoys := []*proxy{
		startEnvoy(t, anonymous, "--ca", file("mesh-ca.pem")),
		startEnvoy(t, mutual, "--ca", file("mesh-ca.pem"), "--cert", file("shop-1.pem"), "--key", file("shop-1-key.pem")),
	}
	for _, envoy := range envoys {
		envoy.await(t, get("/"), "app", true)
	}
	anonymous.Kill()
	mutual.Kill()
	n.Kill()
	for _, envoy := range envoys {
		if direct, other := get("/").send(envoy.address), get("/%61").send(envoy.address); direct.status != 200 || other.status != 503 {
			t.Errorf("got %+v and %+v, want 200 and 503", direct, other)
		}
	}
}

// region is a node with its service, its meshgw-xds and its Envoy, and clients that send GET requests to that Envoy.
type region struct {
	node    *nodetest.Node
	service *httptest.Server
	feeder  *feeder
	envoy   *proxy

	clients    sync.WaitGroup
	isStopping atomic.Bool
}

func (r *region) startClients(t *testing.T) {
	t.Helper()
	for range 2 {
		r.clients.Go(func() {
			for !r.isStopping.Load() {
				if got := get("/").send(r.envoy.address); got.status != 200 {
					t.Errorf("a request in %s got %+v", r.node.Name, got)
					return
				}
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	t.Cleanup(r.stopClients)
}

func (r *region) stopClients() {
	r.isStopping.Store(true)
	r.clients.Wait()
}

func (r *region) killService() { r.service.Config.Close() }

func startRegions(t *testing.T, names ...string) (all []*region) {
	t.Helper()
	envoytest.Program(t)
	dir := t.TempDir()
	cert := func(args ...string) {
		cmd := exec.Command(meshgw(t), append([]string{"cert"}, args...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", args, err, out)
		}
	}
	cert("ca")
	for _, name := range names {
		cert("node", name)
		own := filepath.Join(dir, name)
		// With the quick gossip of other tests, a busy machine makes nodes count as failed.
		args := []string{"--profile", "lan", "--mesh", "127.0.0.1:0", "--mesh-ca", filepath.Join(dir, "mesh-ca.pem"), "--mesh-cert", own + ".pem", "--mesh-key", own + "-key.pem"}
		if len(all) > 0 {
			args = append(args, "--join", all[0].node.Listen.Gossip)
		}
		all = append(all, &region{node: startNodeForEnvoy(t, name, name, args...), service: startService(t, name)})
	}
	return all
}

func TestRealEnvoysFailNoRequestWhileTablesChangeAndServicesAndRegionsAreLost(t *testing.T) {
	t.Parallel()
	all := startRegions(t, "eu", "us", "ap")
	eu, us, ap := all[0], all[1], all[2]
	// Each table has another upstream, and names itself in a header.
	change := func(version int, wait string, regions ...*region) {
		table := fmt.Sprintf(`
upstreams:
  - name: app-%d
    endpoints: [{url: %q, region: eu}, {url: %q, region: us}, {url: %q, region: ap}]
    health_check: {path: /, interval: 1s}
    failover: {regions: [eu, ap, us]}
routes: [{name: app, upstream: app-%[1]d, response_headers: {set: {x-version: "%[1]d"}}}]`, version, eu.service.URL, us.service.URL, ap.service.URL)
		if _, err := us.node.Admin.Apply(t.Context(), []byte(table), api.ApplyOptions{Prune: true, Wait: wait}); err != nil {
			t.Fatal(err)
		}
		for _, r := range regions {
			poll.Until(t, "the change arrives", func() bool {
				return get("/").send(r.envoy.address).fields.Get("X-Version") == fmt.Sprint(version)
			})
		}
	}
	change(0, "all")
	for _, r := range all {
		r.feeder = startFeeder(t, r.node, "--envoy")
		r.envoy = startEnvoy(t, r.feeder)
		r.envoy.await(t, get("/"), r.node.Name, true)
	}
	for _, r := range all {
		r.startClients(t)
	}
	for version := 1; version <= 3; version++ {
		change(version, "all", all...)
	}

	eu.killService()
	eu.envoy.await(t, get("/"), "ap", false)
	us.envoy.await(t, get("/"), "us", false) // its nodes must see their own clients now

	ap.stopClients()
	ap.node.Kill()
	ap.feeder.Kill()
	ap.envoy.Kill()
	ap.killService()
	eu.envoy.await(t, get("/"), "us", false)
	change(4, "", eu, us)
	for _, r := range all {
		r.stopClients()
		checkNoRejection(t, r.feeder)
	}
}

func TestRealEnvoyUsesTheNodesWhileARegionThatTheyDoNotPlanWithMovesRequests(t *testing.T) {
	t.Parallel()
	all := startRegions(t, "eu", "us")
	eu, us := all[0], all[1]
	table := fmt.Sprintf(`
upstreams: [{name: app, endpoints: [{url: %q, region: eu}, {url: %q, region: us}], failover: {regions: [us]}}]
routes: [{name: app, upstream: app}]`, eu.service.URL, us.service.URL)
	if _, err := us.node.Admin.Apply(t.Context(), []byte(table), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	envoy := startEnvoy(t, startFeeder(t, us.node, "--envoy"))
	envoy.await(t, get("/"), "us", true)

	eu.killService()
	poll.Until(t, "the receiving region's Envoy uses its nodes", func() bool {
		moved, own := get("/").send(eu.node.Listen.HTTP), get("/").send(envoy.address)
		return moved.Service == "us" && own.Service == "us" && !own.isDirect()
	})
	envoy.await(t, get("/"), "us", true) // nobody sends requests to eu any more
}

// BenchmarkRealEnvoyChange reports the time from an acknowledged change in a table of 2,000 routes to its first request.
func BenchmarkRealEnvoyChange(b *testing.B) {
	for _, hosts := range []int{1, 200, 2000} {
		b.Run(fmt.Sprint("hosts=", hosts), func(b *testing.B) {
			n := startNodeForEnvoy(b, "a", "eu")
			service := startService(b, "app")
			var upstreams, routes list
			for i := range 200 {
				upstreams = append(upstreams, object{"name": fmt.Sprint("u", i), "endpoints": list{service.URL}})
			}
			for i := range 2000 {
				routes = append(routes, object{
					"name":     fmt.Sprint("r", i),
					"hosts":    list{fmt.Sprintf("h%d.example", i%hosts)},
					"match":    list{object{"path_prefix": fmt.Sprint("/r", i)}},
					"upstream": fmt.Sprint("u", i%200),
				})
			}
			envoy := startEnvoy(b, startFeeder(b, n, "--envoy"))
			version := 0
			for b.Loop() {
				b.StopTimer()
				version++
				r := request{method: "GET", target: fmt.Sprint("/v", version), host: "h0.example"}
				routes[0].(object)["match"] = list{object{"path_prefix": r.target}}
				if err := tryApply(b, n, upstreams, routes); err != nil {
					b.Fatal(err)
				}
				b.StartTimer()
				envoy.await(b, r, "app", true)
			}
		})
	}
}

func TestRealEnvoyFollowsTheDrainOfAnEndpoint(t *testing.T) {
	t.Parallel()
	envoytest.Program(t)
	n := startNodeForEnvoy(t, "a", "eu")
	first, second := startService(t, "first"), startService(t, "second")
	table := fmt.Sprintf("upstreams: [{name: app, endpoints: [%q, %q]}]\nroutes: [{name: open, upstream: app}]", first.URL, second.URL)
	n.Apply(table)
	envoy := startEnvoy(t, startFeeder(t, n, "--envoy"))
	envoy.await(t, get("/"), "first", true)
	scope := api.EndpointScope{URL: first.URL}
	if _, err := n.Admin.DrainEndpoint(t.Context(), api.EndpointDrainRequest{EndpointScope: scope}, false); err != nil {
		t.Fatal(err)
	}
	n.Apply(table)
	poll.Until(t, "only the other endpoint gets requests", func() bool {
		for range 50 {
			if get("/").send(envoy.address).Service != "second" {
				return false
			}
		}
		return true
	})
	envoy.await(t, get("/"), "second", true)
	if _, err := n.Admin.UndrainEndpoint(t.Context(), scope); err != nil {
		t.Fatal(err)
	}
	envoy.await(t, get("/"), "first", true)
}
