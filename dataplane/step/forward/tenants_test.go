package forward_test

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/errorpages"
	"github.com/meshgw/meshgw/dataplane/feature/gather"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
	"github.com/meshgw/meshgw/test/rig"
)

// service answers with its name, and counts the requests of each client.
type service struct {
	*httptest.Server
	status atomic.Int32

	mu   sync.Mutex
	seen map[string]int // by the header x-client
}

func (s *service) count(client string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen[client]
}

// platform is a gateway in the region eu. Its route files have the services ${EU}, ${UK} and ${US}, and the address
// ${STOPPED}, at which nothing listens. A tenant's key is its name.
type platform struct {
	*proxytest.Gateway
	t        *testing.T
	services map[string]*service
	stopped  string
}

func startPlatform(t *testing.T, routes string) *platform {
	t.Helper()
	p := &platform{t: t, services: map[string]*service{}, stopped: fmt.Sprint("127.0.0.1:", rig.FreePort(t))}
	env := map[string]string{"STOPPED": "http://" + p.stopped}
	for _, name := range []string{"eu", "uk", "us"} {
		s := &service{seen: map[string]int{}}
		s.status.Store(http.StatusOK)
		s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.mu.Lock()
			s.seen[r.Header.Get("x-client")]++
			s.mu.Unlock()
			w.Header().Set("cache-control", "public, max-age=600")
			w.Header().Set("content-type", "application/json")
			w.WriteHeader(int(s.status.Load()))
			fmt.Fprintf(w, "%q", name)
		}))
		t.Cleanup(s.Close)
		p.services[name] = s
		env[strings.ToUpper(name)] = s.URL
	}
	routes += "\ntenants:\n"
	for name, keys := range map[string]string{
		"anywhere": "plan: free", "big": "plan: pro", "in-c1": "plan: pro, cell: c1", "in-c2": "plan: pro, cell: c2",
		"lost": "plan: pro, cell: c9", "european": "plan: free, regions: [uk, eu]", "resident": "plan: free, regions: eu",
		"british": "plan: free, regions: uk",
	} {
		routes += fmt.Sprintf("  - {name: %s, %s, identify: {api_key_sha256: ['%x']}}\n", name, keys, sha256.Sum256([]byte(name)))
	}
	newCache := func(host *feature.Host) feature.Feature { return cache.New(host, 1<<20) }
	p.Gateway = proxytest.Start(t, proxytest.Config{Routes: routes, Env: env}, errorpages.New, newCache, gather.New)
	return p
}

func (p *platform) ask(tenant, path string, headers ...string) proxytest.Response {
	p.t.Helper()
	return p.Get(path, append(headers, "x-api-key: "+tenant, "x-client: "+tenant)...)
}

// expect sends some requests. want is the name of the service that must answer, or the code of the gateway's error.
func (p *platform) expect(want, tenant, path string, headers ...string) {
	p.t.Helper()
	for range 10 {
		r := p.ask(tenant, path, headers...)
		if r.Body != `"`+want+`"` && r.Header.Get("x-meshgw-error") != want {
			p.t.Fatalf("%s for %s: got %d %s, want %s", path, tenant, r.Status, r.Body, want)
		}
	}
}

func (p *platform) expectUnseen(tenant, service string) {
	p.t.Helper()
	if n := p.services[service].count(tenant); n > 0 {
		p.t.Errorf("the service %s has got %d requests of %s", service, n, tenant)
	}
}

func (p *platform) cookieOf(tenant, path string) string {
	p.t.Helper()
	cookie, _, _ := strings.Cut(p.ask(tenant, path).Header.Get("set-cookie"), ";")
	if cookie == "" {
		p.t.Fatalf("%s got no sticky cookie", tenant)
	}
	return "cookie: " + cookie
}

const (
	guarded = `auth: {api_key: {}}, plans: [free, pro]`

	cells = `
upstreams:
  - {name: shared, endpoints: ["${EU}"], balance: {sticky: {}}}
  - {name: one, endpoints: ["${UK}"], balance: {sticky: {}}}
  - {name: two, endpoints: ["${US}"], balance: {sticky: {}}}
routes:
  - {name: api, ` + guarded + `, upstream: shared, cell_upstreams: {c1: one, c2: two}, plan_upstreams: {pro: two}}
  - {name: only, match: {path: /only}, ` + guarded + `, cell_upstreams: {c1: one}}
  - {name: cached, match: {path: /cached}, ` + guarded + `, upstream: shared, cell_upstreams: {c1: one, c2: two}, cache: {}}
  - name: split
    match: {path: /split}
    auth: {api_key: {}}
    plans: [free, pro]
    split: [{upstream: shared, weight: 1}, {upstream: one, weight: 0, response_headers: {set: {x-share: one}}}]
    cell_upstreams: {c1: one}`

	everywhere = `endpoints: [{url: "${EU}", region: eu}, {url: "${UK}", region: uk}, {url: "${US}", region: us}],
    failover: {via: direct, regions: [us, uk]}`
)

func TestTheCellAndThenThePlanChooseTheUpstream(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, cells)
	p.expect("eu", "anywhere", "/")
	p.expect("us", "big", "/")
	p.expect("uk", "in-c1", "/")
	p.expect("no_upstream_for_tenant", "lost", "/")
	p.expect("uk", "in-c1", "/only")
	p.expect("no_upstream_for_tenant", "big", "/only")
	p.expect("eu", "big", "/split")
	p.expect("uk", "in-c1", "/split")
	if got := p.ask("in-c1", "/split").Header.Get("x-share"); got != "" {
		t.Errorf("a cell got the header of the split's destination %s", got)
	}
}

func TestNoStickyCookieOverrulesTheUpstreamOfATenant(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, cells)
	p.expect("us", "in-c2", "/", p.cookieOf("in-c1", "/"))
	p.expect("uk", "in-c1", "/", p.cookieOf("anywhere", "/"))
	p.expect("eu", "anywhere", "/", p.cookieOf("in-c1", "/"))
}

func TestEachCellHasItsOwnCachedResponses(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, cells)
	for tenant, service := range map[string]string{"anywhere": "eu", "in-c1": "uk", "in-c2": "us"} {
		p.expect(service, tenant, "/cached")
		if n := p.services[service].count(tenant); n != 1 {
			t.Errorf("the service has got %d requests of %s, want 1", n, tenant)
		}
	}
}

func TestRetriesAndFailoverStayInTheRegionsOfATenant(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams: [{name: api, `+everywhere+`, retries: {attempts: 3, budget_percent: 100}}]
routes: [{name: api, `+guarded+`, upstream: api}]`)
	p.expect("eu", "european", "/")
	p.expect("uk", "british", "/")
	p.services["eu"].status.Store(http.StatusServiceUnavailable)
	p.expect("uk", "european", "/")
	p.expect("eu", "resident", "/")
	p.services["eu"].Close()
	p.expect("us", "anywhere", "/")
	p.expect("uk", "european", "/")
	poll.Until(t, "the resident gets 503", func() bool { return p.ask("resident", "/").Status == http.StatusServiceUnavailable })
	p.expectUnseen("european", "us")
	p.expectUnseen("resident", "us")
	p.expectUnseen("resident", "uk")
	p.expectUnseen("british", "eu")
}

func TestASessionCountsOnlyInTheRegionsOfATenant(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams: [{name: api, `+everywhere+`, balance: {sticky: {}}}]
routes: [{name: api, `+guarded+`, upstream: api}]`)
	inUK := p.cookieOf("british", "/")
	p.expect("uk", "european", "/", inUK)
	p.expect("eu", "resident", "/", inUK)
}

func TestAnEndpointWithoutARegionKeepsAnUpstreamFromRestrictedTenants(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams: [{name: api, endpoints: [{url: "${EU}", region: eu}, "${US}"]}]
routes: [{name: api, `+guarded+`, upstream: api}]`)
	p.expect("no_healthy_upstream", "resident", "/")
}

func TestAWaitingRequestStaysInTheRegionsOfItsTenant(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams:
  - name: api
    endpoints: [{url: "${STOPPED}", region: eu}, {url: "${US}", region: us}]
    failover: {via: direct}
    retries: {wait: 1m}
routes: [{name: api, `+guarded+`, upstream: api}]`)
	p.expect("no_healthy_upstream", "british", "/") // at once, because no endpoint in its region can return
	answer := make(chan string, 1)
	go func() {
		r, err := p.Do(p.NewRequest(http.MethodGet, "/", nil, "x-api-key: resident", "x-client: resident"))
		answer <- fmt.Sprint(r.Body, err)
	}()
	poll.Until(t, "the request has failed to connect", p.hasFailedToConnect)
	p.expect("us", "anywhere", "/")
	p.startStopped()
	if got := <-answer; got != `"eu"<nil>` {
		t.Errorf("got %s, want the response of the restarted service", got)
	}
	p.expectUnseen("resident", "us")
}

// A request that kept waiting would close the gate again and again, and so delay the other tenants.
func TestARequestStopsWaitingWhenItsUpstreamHasStartedOnlyInOtherRegions(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams:
  - name: api
    endpoints: [{url: "${STOPPED}", region: eu}, {url: "${UK}", region: uk, weight: 0}]
    failover: {via: direct}
    on_demand: {start: "${US}/start", wait: 10m}
routes: [{name: api, `+guarded+`, upstream: api}]`)
	answer := make(chan string, 1)
	go func() {
		r, err := p.Do(p.NewRequest(http.MethodGet, "/", nil, "x-api-key: british"))
		answer <- fmt.Sprint(r.Status, err)
	}()
	p.Server.AwaitWanted(t.Context())
	p.startStopped()
	if got := <-answer; got != "503 <nil>" {
		t.Errorf("got %s, want 503", got)
	}
	p.expect("eu", "anywhere", "/")
}

// startStopped serves the service eu at ${STOPPED} too.
func (p *platform) startStopped() {
	p.t.Helper()
	listener, err := new(net.ListenConfig).Listen(p.t.Context(), "tcp", p.stopped)
	if err != nil {
		p.t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: p.services["eu"].Config.Handler}} //nolint:gosec // a test server
	server.Start()
	p.t.Cleanup(server.Close)
}

func (p *platform) hasFailedToConnect() (hasFailed bool) {
	p.Server.EachEndpoint(func(_, region string, e *failover.Endpoint) {
		hasFailed = hasFailed || (region == "eu" && e.Breaker().Failures > 0) || !e.AcceptsConnections()
	})
	return hasFailed
}

func TestSideRequestsStayInTheRegionsOfATenant(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams:
  - {name: home, endpoints: [{url: "${EU}", region: eu}]}
  - {name: abroad, endpoints: [{url: "${US}", region: us}], failover: {via: direct}}
routes:
  - {name: mirrored, match: {path: /mirrored}, `+guarded+`, upstream: home, cell_upstreams: {c1: home},
     mirror: {upstream: abroad, percent: 100}}
  - {name: denied, match: {path: /denied}, auth: {api_key: {}}, plans: pro, upstream: home, error_pages: {upstream: abroad}}
  - {name: gathered, match: {path: /gathered}, `+guarded+`, gather: {name: part, path: /public}}
  - {name: public, match: {path: /public}, upstream: abroad}`)
	p.expect("eu", "resident", "/mirrored")
	p.expect("eu", "in-c1", "/mirrored")
	for _, path := range []string{"/mirrored", "/denied", "/gathered"} {
		p.ask("resident", path)
		before := p.services["us"].count("anywhere")
		p.ask("anywhere", path)
		poll.Until(t, path+" calls the other region", func() bool { return p.services["us"].count("anywhere") > before })
	}
	p.Stop()
	p.expectUnseen("resident", "us")
	p.expectUnseen("in-c1", "us")
}

func TestARequestObeysTheRegionsOfEachTenantWhoseKeyItHas(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams: [{name: api, `+everywhere+`}]
routes: [{name: api, auth: [{api_key: {}}, {api_key: {header: x-second-key}}], satisfy: all, upstream: api}]`)
	p.expect("uk", "british", "/", "x-second-key: anywhere")
	p.expect("no_healthy_upstream", "british", "/", "x-second-key: resident")
}

func TestANodeOutsideTheRegionsOfATenantDoesNotCacheItsResponses(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, `
upstreams: [{name: api, `+everywhere+`}]
routes: [{name: api, `+guarded+`, upstream: api, cache: {}}]`)
	p.expect("uk", "british", "/")
	p.expect("eu", "resident", "/")
	if abroad, home := p.services["uk"].count("british"), p.services["eu"].count("resident"); abroad != 10 || home != 1 {
		t.Errorf("the services have got %d and %d requests, want 10 and 1", abroad, home)
	}
}
