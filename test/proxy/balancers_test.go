package proxy_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/proxytest"
)

// behindBalancer starts a gateway that trusts the test's client and 10.0.0.0/8 as proxies.
func behindBalancer(t *testing.T, cfg proxytest.Config) *proxytest.Gateway {
	t.Helper()
	cfg.Plane = dataplane.Config{
		TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.0.0.0/8")},
	}
	cfg.Service = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("X-Seen")) })
	return proxytest.Start(t, cfg)
}

func TestTheClientIsTheRightmostEntryThatIsNoTrustedProxy(t *testing.T) {
	t.Parallel()
	g := behindBalancer(t, proxytest.Config{Routes: `
upstreams: [{name: up, endpoints: ["${SERVICE}"]}]
routes: [{name: all, upstream: up, request_headers: {set: {x-seen: "${client.ip} ${request.scheme}"}}}]`})
	for entries, want := range map[string]string{
		"":                                  "127.0.0.1",
		"10.0.0.1, 10.0.0.2":                "10.0.0.1",
		"198.51.100.1, 192.0.2.7,10.0.0.2":  "192.0.2.7",
		"unknown, 192.0.2.7":                "192.0.2.7",
		"192.0.2.7:64828":                   "192.0.2.7",
		"[2001:db8::7]:64828":               "2001:db8::7",
		"2001:db8::7:64828":                 "2001:db8::7",
		"2001:db8:5:4e5:49f9:23d9:a1:b:443": "2001:db8:5:4e5:49f9:23d9:a1:b",
		"2001:db8::7:4711":                  "2001:db8::7:4711",
		"::ffff:192.0.2.7:64828":            "192.0.2.7",
		"192.0.2.7, unknown":                "::",
		"192.0.2.7, unknown, 10.0.0.2":      "::",
		"192.0.2.7,, 10.0.0.2":              "::",
		"192.0.2.7:65536":                   "::",
		"192.0.2.7:":                        "::",
	} {
		if got := g.Get("/", "X-Forwarded-For: "+entries).Body; got != want+" http" {
			t.Errorf("%q: got %q, want the client %s", entries, got, want)
		}
	}
	if got := g.Get("/", "X-Forwarded-For: unknown, 10.0.0.2", "X-Forwarded-Proto: https, http").Body; got != ":: https" {
		t.Errorf("got %q, want the scheme at the unknown client's position", got)
	}
}

func TestAnUnknownClientPassesNoAddressList(t *testing.T) {
	t.Parallel()
	const routes = `
routes:
  - {name: allow, match: [{path: /allow}], allow: [127.0.0.0/8, "::/0"], respond: {status: 200}}
  - {name: deny, match: [{path: /deny}], deny: [192.0.2.0/24], respond: {status: 200}}
  - {name: match, match: [{path: /match, client_ip: [127.0.0.0/8, "::/0"]}], respond: {status: 200}}
  - {name: open, match: [{path: /open}], respond: {status: 200}}
`
	var logged nodetest.Buffer
	g := behindBalancer(t, proxytest.Config{Routes: routes, Log: zerolog.New(&logged)})
	expect := func(path string, want int) {
		t.Helper()
		if got := g.Get(path, "X-Forwarded-For: 2001:db8::7").Status; got != 200 {
			t.Errorf("%s: a known client got %d", path, got)
		}
		if got := g.Get(path, "X-Forwarded-For: _hidden").Status; got != want {
			t.Errorf("%s: an unknown client got %d, want %d", path, got, want)
		}
	}
	expect("/allow", 403)
	expect("/deny", 403)
	expect("/match", 404)
	expect("/open", 200)
	g.Apply(routes + "access: [{name: blocked, deny: [192.0.2.0/24]}]")
	expect("/open", 403)
	if got := strings.Count(logged.String(), `"client":"_hidden"`); got != 1 {
		t.Errorf("the entry is logged %d times, want once:\n%s", got, logged.String())
	}
}

func TestRequestsThatAProxyReportsAsHTTPSMatchTheRoutesForHTTPS(t *testing.T) {
	t.Parallel()
	const routes = `
upstreams: [{name: up, endpoints: ["${SERVICE}"]}]
routes:
  - {name: site, upstream: up, request_headers: {set: {x-seen: site}}}
  - {name: admin, listeners: [https], match: [{path_prefix: /admin}], allow: [192.0.2.0/24], upstream: up}
  - {name: secure, listeners: [https], match: [{path_prefix: /split}], respond: {status: 200, body: secure}}
  - {name: plain, listeners: [http], match: [{path_prefix: /split/plain}, {path: /plain}], respond: {status: 200, body: plain}}
  - {name: both, listeners: [http, https], match: [{path: /split/both}], respond: {status: 200, body: both}}
  - {name: moved, listeners: [http], match: [{path: /moved}], redirect: {scheme: https}}
  - {name: api, listeners: [https], match: [{path: /api, methods: [PUT]}], cors: {origins: ["https://app.test"]}, upstream: up}
`
	trusting := behindBalancer(t, proxytest.Config{Routes: routes})
	for _, c := range []struct {
		path, scheme string
		status       int
		body         string
	}{
		{"/admin", "https", 403, ""},
		{"/admin;x/users", "https", 403, ""}, // some servers ignore the parameter
		{"/admin", "http", 200, "site"},
		{"/split", "https", 200, "secure"},
		{"/split", "http", 200, "site"},
		{"/split/plain", "https", 200, "secure"},
		{"/split/both", "https", 200, "both"},
		{"/plain", "https", 200, "plain"},
		{"/moved", "https", 200, "site"},
	} {
		got := trusting.Get(c.path, "Host: site.test", "X-Forwarded-Proto: "+c.scheme)
		if got.Status != c.status || (c.body != "" && got.Body != c.body) {
			t.Errorf("%s over %s: got %d %q, want %d %q", c.path, c.scheme, got.Status, got.Body, c.status, c.body)
		}
	}

	preflight, err := trusting.Do(trusting.NewRequest(http.MethodOptions, "/api", nil,
		"X-Forwarded-Proto: https", "Origin: https://app.test", "Access-Control-Request-Method: PUT"))
	if got := preflight.Header.Get("Access-Control-Allow-Origin"); err != nil || got != "https://app.test" {
		t.Errorf("the preflight allows the origin %q: %v", got, err)
	}

	untrusting := proxytest.Start(t, proxytest.Config{Routes: "routes: [{name: secure, listeners: [https], respond: {status: 200}}]"})
	if got := untrusting.Get("/", "X-Forwarded-Proto: https").Status; got != 404 {
		t.Errorf("a client that is no trusted proxy got %d", got)
	}
}

func TestIgnoredPartsOfAPathSkipNoProtectionBehindAProxyThatEndsTLS(t *testing.T) {
	t.Parallel()
	g := behindBalancer(t, proxytest.Config{Routes: `
upstreams: [{name: up, endpoints: ["${SERVICE}"]}]
routes:
  - {name: to-https, hosts: [guarded.test], precedence: 10, listeners: [http], redirect: {scheme: https}}
  - {name: site, hosts: [guarded.test], listeners: [https], upstream: up}
  - {name: admin, hosts: [guarded.test], match: [{path_prefix: /admin}], allow: [192.0.2.0/24], upstream: up}
  - name: public
    hosts: [excluded.test]
    listeners: [https]
    match: [{path_prefix: /, exclude: [{path_prefix: /admin}]}]
    upstream: up
`})
	for _, c := range []struct {
		host, path string
		status     int
	}{
		{"guarded.test", "/shop;x", 200},
		{"guarded.test", "/admin/users", 403},
		{"guarded.test", "/admin;x/users", 403},
		{"guarded.test", "/admin%0A", 400},
		{"excluded.test", "/shop;x", 200},
		{"excluded.test", "/admin/users", 404},
		{"excluded.test", "/admin;x/users", 400},
		{"excluded.test", "/admin%0A", 400},
	} {
		if got := g.Get(c.path, "Host: "+c.host, "X-Forwarded-Proto: https").Status; got != c.status {
			t.Errorf("%s%s: got %d, want %d", c.host, c.path, got, c.status)
		}
	}
}

func TestARouteForHTTPHidesNoGuardFromARouteForHTTPS(t *testing.T) {
	t.Parallel()
	g := behindBalancer(t, proxytest.Config{Routes: `
upstreams: [{name: up, endpoints: ["${SERVICE}"]}, {name: old, endpoints: ["${SERVICE}"]}]
routes:
  - {name: notice, hosts: [notice.test], listeners: [http], respond: {status: 200, body: Please use HTTPS.}}
  - {name: old, hosts: [old.test], listeners: [http], upstream: old}
  - {name: site, listeners: [https], upstream: up}
  - {name: admin, match: [{path_prefix: /admin}], allow: [192.0.2.0/24], upstream: up}
`})
	for _, host := range []string{"notice.test", "old.test"} {
		for path, want := range map[string]int{"/shop;x": 200, "/admin;x/users": 400, "/admin%0A": 400} {
			if got := g.Get(path, "Host: "+host, "X-Forwarded-Proto: https").Status; got != want {
				t.Errorf("%s%s: got %d, want %d", host, path, got, want)
			}
		}
	}
}

func TestARouteForHTTPHidesNoGuardFromARouteForAllListeners(t *testing.T) {
	t.Parallel()
	g := behindBalancer(t, proxytest.Config{Routes: `
upstreams: [{name: up, endpoints: ["${SERVICE}"]}]
routes:
  - {name: site, upstream: up}
  - {name: admin, match: [{path_prefix: /admin}], allow: [192.0.2.0/24], upstream: up}
  - {name: tls-only, listeners: [https], match: [{path_prefix: /tls}], allow: [192.0.2.0/24], upstream: up}
  - name: notice
    hosts: [notice.test]
    listeners: [http]
    match: [{path_prefix: /admin}]
    respond: {status: 200, body: Please use HTTPS.}
  - {name: to-https, hosts: [redirect.test], listeners: [http], match: [{path_prefix: /admin}], redirect: {scheme: https}}
  - {name: open, hosts: [open.test], listeners: [http], match: [{path_prefix: /admin}], upstream: up}
`})
	for _, c := range []struct {
		scheme, host, path string
		status             int
	}{
		{"https", "notice.test", "/shop;x", 200},
		{"https", "notice.test", "/admin;x/users", 400},
		{"https", "notice.test", "/admin%0A", 400},
		{"https", "redirect.test", "/admin;x/users", 403},
		{"http", "notice.test", "/admin;x/users", 400},
		{"http", "redirect.test", "/shop;x", 200},
		{"http", "redirect.test", "/admin;x/users", 400},
		{"http", "redirect.test", "/admin%0A", 400},
		{"http", "open.test", "/admin;x/users", 200}, // the plain paths of these two are open over HTTP
		{"http", "open.test", "/tls;x", 200},
	} {
		if got := g.Get(c.path, "Host: "+c.host, "X-Forwarded-Proto: "+c.scheme).Status; got != c.status {
			t.Errorf("%s://%s%s: got %d, want %d", c.scheme, c.host, c.path, got, c.status)
		}
	}
}
