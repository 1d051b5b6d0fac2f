package cache_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/errorpages"
	"github.com/meshgw/meshgw/dataplane/feature/gather"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/proxytest"
)

const memoryBudget = 1 << 30

// gateway is a data plane with a cache, in front of one service. The test sets the cache's clock.
type gateway struct {
	*proxytest.Gateway
	t       *testing.T
	feature feature.Feature
	fetches atomic.Int64
	skipped atomic.Int64 // nanoseconds
	waiting func() int64 // counts the requests that wait for another request's fetch
}

// start starts a gateway. keys are the JSON keys of the route "shop", apart from its name.
func start(t *testing.T, keys string, service http.HandlerFunc) *gateway {
	t.Helper()
	return startSized(t, 64<<20, keys, service)
}

func startSized(t *testing.T, size int64, keys string, service http.HandlerFunc) *gateway {
	t.Helper()
	g := &gateway{t: t}
	began := time.Now()
	cfg := proxytest.Config{
		Plane: dataplane.Config{MemoryBudget: memoryBudget, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}},
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header()["Date"] = nil // the service does not have the test's clock
			w.Header().Set("Fetch", fmt.Sprint(g.fetches.Add(1)))
			service(w, r)
		}),
		Now: func() time.Time { return began.Add(time.Duration(g.skipped.Load())) },
	}
	newLogin := func(*feature.Host) feature.Feature { return feature.Feature{Name: "login", BuildAuth: buildLogin} }
	newCache := func(host *feature.Host) (f feature.Feature) {
		f, g.waiting = cache.NewWithWaiting(host, size)
		return f
	}
	g.Gateway = proxytest.Start(t, cfg, errorpages.New, newLogin, newCache, gather.New)
	g.feature = g.Feature("cache")
	g.route(keys)
	return g
}

// login stands for the method login. It believes the headers Claim-NAME, and like that method it keeps only sub
// and the claims that the route uses.
type login struct{ needed []string }

type claims map[string][]string

func (c claims) Claim(name string) []string { return c[name] }

func buildLogin(rule *routetable.CompiledRoute, a *routetable.Auth) (feature.AuthMethod, error) {
	if a.Login == nil {
		return nil, nil
	}
	return login{append(rule.ClaimsInUse(), "sub")}, nil
}

func (login) Headers() []string { return nil }

func (l login) Authenticate(x *exchange.Exchange) *feature.AuthError {
	kept := claims{}
	for _, name := range l.needed {
		if value, ok := x.Header("claim-" + name); ok {
			kept[name] = []string{string(value)}
		}
	}
	x.Claims = kept
	return nil
}

func (g *gateway) route(keys string) { g.publish(`"routes": [{"name": "shop", ` + keys + `}]`) }

// publish serves a table with the given JSON keys. Its upstreams "a" and "b" lead to the paths / and /b of the service.
func (g *gateway) publish(keys string) {
	g.t.Helper()
	g.Publish(g.compile(keys))
}

func (g *gateway) compile(keys string) *routetable.Table {
	g.t.Helper()
	var spec routetable.Spec
	must(g.t, json.Unmarshal(fmt.Appendf(nil, `{"upstreams": [
		{"name": "a", "endpoints": [{"url": %[1]q}]},
		{"name": "b", "endpoints": [{"url": "%[1]s/b"}]},
		{"name": "sticky", "endpoints": [{"url": "%[1]s/sticky"}], "balance": {"sticky": {"cookie": "at"}}},
		{"name": "sticky-by-default", "endpoints": [{"url": %[1]q}], "balance": {"sticky": {}}},
		{"name": "sessions", "endpoints": [{"url": %[1]q}], "balance": {"sticky": {"header": "session"}}}], %s}`, g.Service.URL, keys), &spec))
	return g.CompileSpec(&spec)
}

func (g *gateway) skip(d time.Duration) { g.skipped.Add(int64(d)) }

type answer struct {
	status int
	header http.Header
	body   string
}

// request returns a request. lines are headers.
func (g *gateway) request(ctx context.Context, method, target string, lines ...string) *http.Request {
	return g.NewRequest(method, target, nil, lines...).WithContext(ctx)
}

// send returns a failure as an answer without a status.
func (g *gateway) send(method, target string, lines ...string) answer {
	r, err := g.Do(g.NewRequest(method, target, nil, lines...))
	if err != nil {
		return answer{body: err.Error()}
	}
	return answer{r.Status, r.Header, r.Body}
}

// expect sends a GET request, and checks how its Cache-Status begins.
func (g *gateway) expect(status, target string, lines ...string) answer {
	g.t.Helper()
	a := g.send("GET", target, lines...)
	if got := a.header.Get("Cache-Status"); !strings.HasPrefix(got, "meshgw; "+status) {
		g.t.Fatalf("GET %s %q: got %d %q with Cache-Status %q, want %q", target, lines, a.status, a.body, got, status)
	}
	return a
}

func (g *gateway) tryPurge(ask api.PurgeRequest) error {
	_, err := g.Admin("cache", "POST /purge", ask)
	return err
}

func (g *gateway) purge(ask api.PurgeRequest) {
	g.t.Helper()
	ask.Route = "shop"
	must(g.t, g.tryPurge(ask))
}

func (g *gateway) status() api.CacheStatus { return g.feature.Status().(api.CacheStatus) }

// with returns a service that responds with the given headers, and with the request's path as the body.
func with(lines ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		for _, line := range lines {
			name, value, _ := strings.Cut(line, ": ")
			w.Header().Add(name, value)
		}
		_, _ = io.WriteString(w, r.URL.Path)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
