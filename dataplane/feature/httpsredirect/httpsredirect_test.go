package httpsredirect_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/httpsredirect"
	"github.com/meshgw/meshgw/test/proxytest"
)

const routes = `routes:
  - {name: all, respond: {status: 200}}
  - {name: secure, match: [{path: /secure}], listeners: [https], respond: {status: 200}}
  - {name: firmware, match: [{path: /firmware, methods: [GET]}], allow_http: true, cors: {origins: ["*"]}, respond: {status: 200}}
  - {name: plain, match: [{path: /plain}], listeners: [http], respond: {status: 200}}`

func start(t *testing.T, port int, plane dataplane.Config) *proxytest.Gateway {
	t.Helper()
	cfg := httpsredirect.Config{
		On: true, Port: port, ListenerPort: func() int { return 8443 },
		HasCertificate:  func(host string) bool { return host == "a.test" || host == "::1" },
		GetsCertificate: func(string) bool { return false },
	}
	return proxytest.Start(t, proxytest.Config{Routes: routes, Plane: plane}, func(*feature.Host) feature.Feature { return httpsredirect.New(cfg) })
}

func expect(t *testing.T, r proxytest.Response, request, want string) {
	t.Helper()
	if got := strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Header.Get("Location"))); got != want {
		t.Errorf("%s got %q, want %q", request, got, want)
	}
}

func TestHostsWithACertificateAreRedirected(t *testing.T) {
	t.Parallel()
	gateway := start(t, 0, dataplane.Config{})
	for request, want := range map[string]string{
		"a.test /a%2Fb//c?d=%20": "308 https://a.test/a%2Fb//c?d=%20",
		"A.test:80 /":            "308 https://a.test/",
		"a.test:8080 /":          "308 https://a.test:8443/",
		"[::1] /":                "308 https://[::1]/",
		"a.test /secure":         "308 https://a.test/secure",
		"b.test /":               "200",
		"a.test /firmware":       "200",
		"a.test /plain":          "200",
		"a.test /.well-known/acme-challenge/token":     "200",
		"a.test /.well-known/acme-challenge/../../any": "308 https://a.test/any",
	} {
		host, target, _ := strings.Cut(request, " ")
		expect(t, gateway.Get(target, "Host: "+host), request, want)
	}
}

func TestTheConfiguredPortWins(t *testing.T) {
	t.Parallel()
	expect(t, start(t, 4443, dataplane.Config{}).Get("/", "Host: a.test"), "the request", "308 https://a.test:4443/")
}

func TestThePreflightOfAnExemptRouteIsAnswered(t *testing.T) {
	t.Parallel()
	gateway := start(t, 0, dataplane.Config{})
	r, err := gateway.Do(gateway.NewRequest(http.MethodOptions, "/firmware", nil, "Host: a.test", "Origin: http://b.test", "Access-Control-Request-Method: GET"))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, r, "the preflight", "204")
}

func TestAProxyThatEndsTLSCausesNoLoop(t *testing.T) {
	t.Parallel()
	trusting := start(t, 0, dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	expect(t, trusting.Get("/", "Host: a.test", "X-Forwarded-Proto: https"), "HTTPS at a trusted proxy", "200")
	expect(t, trusting.Get("/", "Host: a.test", "X-Forwarded-Proto: http"), "HTTP at a trusted proxy", "308 https://a.test/")
	expect(t, start(t, 0, dataplane.Config{}).Get("/", "Host: a.test", "X-Forwarded-Proto: https"), "HTTPS at another proxy", "508")
}

func TestWithoutTheSettingOnlyLoginsAreRedirected(t *testing.T) {
	t.Parallel()
	const routes = `upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
  - {name: site, upstream: app}
  - {name: api, match: [{path_prefix: /api}], auth: [{api_key: {}}], upstream: app}
  - {name: wiki, match: [{path_prefix: /wiki}], auth: [{basic: {file: /missing}}], upstream: app}
  - {name: camera, match: [{path_prefix: /camera}], auth: [{basic: {file: /missing}}], allow_http: true, upstream: app}`
	cfg := httpsredirect.Config{ForLogins: true, ListenerPort: func() int { return 8443 }, HasCertificate: func(host string) bool { return host == "a.test" }}
	cfg.GetsCertificate = func(host string) bool { return host == "new.test" || host == "customer.test" }
	cfg.OrdersAtHandshake = func(host string) bool { return host == "customer.test" }
	service := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	gateway := proxytest.Start(t, proxytest.Config{Routes: routes, Service: service}, func(*feature.Host) feature.Feature { return httpsredirect.New(cfg) })
	const asksForPassword = "503" // the password file is missing
	for request, want := range map[string]string{
		"a.test /":       "200",
		"a.test /api":    "401",
		"a.test /wiki":   "308 https://a.test/wiki",
		"a.test /WIKI":   "308 https://a.test/WIKI",
		"a.test /wiki;x": "308 https://a.test/wiki;x",
		"a.test /camera": asksForPassword,
		"b.test /wiki":   asksForPassword,

		"new.test /":          "200",
		"customer.test /wiki": "308 https://customer.test/wiki",
		"new.test /camera":    asksForPassword,
	} {
		host, target, _ := strings.Cut(request, " ")
		expect(t, gateway.Get(target, "Host: "+host, "Authorization: Basic YTpi"), request, want)
	}
	if r := gateway.Get("/wiki", "Host: new.test"); r.Status != 503 || !strings.Contains(string(r.Body), "new.test has no certificate") {
		t.Errorf("a host that waits for its certificate got %d: %s", r.Status, r.Body)
	}
	expect(t, gateway.Get("/wiki", "Host: a.test", "Authorization: Basic YTpi", "X-Forwarded-Proto: https"), "HTTPS at an untrusted proxy", asksForPassword)
}
