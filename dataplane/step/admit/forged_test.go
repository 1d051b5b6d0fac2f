package admit_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/proxytest"
)

func TestTheAddressForWhichAnUntrustedPeerForwardsMustPassTheListsToo(t *testing.T) {
	t.Parallel()
	gateway := proxytest.Start(t, proxytest.Config{Routes: `
access: [{name: all, deny: [198.51.100.0/24]}]
routes:
  - {name: site, match: {path: /}, respond: {status: 200}}
  - {name: allow, match: {path: /allow}, allow: [127.0.0.0/8, 192.0.2.0/24], respond: {status: 200}}
  - {name: deny, match: {path: /deny}, deny: [203.0.113.0/24], respond: {status: 200}}
  - {name: office, match: {path: /office}, allow: [192.0.2.0/24], respond: {status: 200}}
  - {name: inside, match: [{path: /in, client_ip: [127.0.0.0/8]}, {path: /any}], respond: {status: 200}}
  - {name: outside, match: {path: /in}, respond: {status: 202}}`})
	for _, c := range []struct {
		path, forwardedFor string
		want               int
	}{
		{"/", "203.0.113.9", 200},
		{"/", "198.51.100.1", 403},
		{"/allow", "203.0.113.9", 403},
		{"/allow", `", 192.0.2.1, 203.0.113.9:4711, 10.0.0.1`, 403},
		{"/allow", "2001:db8::1", 403},
		{"/allow", "203.0.113.9, 192.0.2.1", 200},
		{"/allow", "10.0.0.1, 100.64.0.1", 200},
		{"/deny", "203.0.113.9", 403},
		{"/office", "192.0.2.1", 403},
		{"/in", "10.0.0.1", 200},
		{"/in", "203.0.113.9", 403},
		{"/any", "203.0.113.9", 200},
	} {
		if got := gateway.Get(c.path, "X-Forwarded-For: "+c.forwardedFor).Status; got != c.want {
			t.Errorf("%s for %s: got %d, want %d", c.path, c.forwardedFor, got, c.want)
		}
	}
}

// startRateLimitService returns a function that reports whether an address list refuses a call.
func startRateLimitService(t *testing.T, routes string) func(host, forwardedFor string) bool {
	t.Helper()
	gateway := proxytest.Start(t, proxytest.Config{Routes: routes})
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(transport.CloseIdleConnections)
	gateway.Client = &http.Client{Transport: transport}
	return func(host, forwardedFor string) bool {
		t.Helper()
		request := gateway.NewRequest(http.MethodPost, routetable.RateLimitMethod, http.NoBody,
			"Content-Type: application/grpc", "X-Envoy-Internal: true", "X-Forwarded-For: "+forwardedFor)
		request.Host = host
		got, err := gateway.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		const permissionDenied = "7"
		return got.Header.Get("Grpc-Status") == permissionDenied
	}
}

func TestStrangersBehindAnUntrustedLoadBalancerCannotCallTheRateLimitService(t *testing.T) {
	t.Parallel()
	isRefused := startRateLimitService(t, `
access: [{name: all, deny: [198.51.100.0/24]}]
routes:
  - {name: envoys, hosts: [envoys.test], allow: [127.0.0.0/8, 203.0.113.7/32], rate_limits: true}
  - {name: wide, hosts: [wide.test], allow: [127.0.0.0/8, 198.51.0.0/16], rate_limits: true}`)
	for _, c := range []struct {
		host, forwardedFor string
		want               bool
	}{
		{"envoys.test", "10.0.0.1", false},
		{"envoys.test", "203.0.113.7", false},
		{"envoys.test", "203.0.113.9", true},
		{"envoys.test", "203.0.113.7, 203.0.113.9", true},
		{"wide.test", "198.51.0.1", false},
		{"wide.test", "198.51.100.1", true},
	} {
		if got := isRefused(c.host, c.forwardedFor); got != c.want {
			t.Errorf("%s for %s: refused is %v, want %v", c.host, c.forwardedFor, got, c.want)
		}
	}
}

// Envoy lets all requests pass if its calls are refused.
func TestAnEnvoyOnTheMachineOfANodeReachesTheRateLimitService(t *testing.T) {
	t.Parallel()
	isRefused := startRateLimitService(t, `
access: [{name: inside, allow: [127.0.0.0/8]}]
routes:
  - {name: envoys, hosts: [envoys.test], allow: [127.0.0.0/8], rate_limits: true}
  - {name: distant, hosts: [distant.test], allow: [203.0.113.0/24], rate_limits: true}`)
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, addr := range addrs {
		own := addr.(*net.IPNet).IP.String()
		if isRefused("envoys.test", own) {
			t.Errorf("a call for %s is refused", own)
		}
		if !isRefused("envoys.test", own+", 203.0.113.9") || !isRefused("distant.test", own) {
			t.Errorf("naming %s admits a stranger", own)
		}
	}
}

func TestNoRoutePassesOnAHeaderThatAuthSetsForTheSameUpstream(t *testing.T) {
	t.Parallel()
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Remote-User", "ann") // as the auth service
		for _, name := range []string{"Remote-User", "Remote.User", "X-Plan", "Authorization"} {
			_, _ = io.WriteString(w, r.Header.Get(name))
		}
	})
	other := httptest.NewServer(service)
	t.Cleanup(other.Close)
	gateway := proxytest.Start(t, proxytest.Config{Service: service, Routes: `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}, {name: other, endpoints: ["` + other.URL + `"]}]
routes:
  - {name: app, match: {path: /app}, upstream: app, auth: {forward: {url: "${SERVICE}", copy_headers: [Remote-User, authorization]}}}
  - {name: keys, match: {path: /keys}, upstream: app, auth: {api_key: {}}, request_headers: {set: {x-plan: "${tenant.plan}"}}}
  - {name: open, match: {path: /open}, upstream: app}
  - {name: url, match: {path: /url}, upstream: "${SERVICE}"}
  - {name: other, match: {path: /other}, upstream: other}`})
	for path, want := range map[string]string{"/app": "ann", "/open": "own", "/url": "own", "/other": "admin,alias,gold,own"} {
		got := gateway.Get(path, "Remote-User: admin,", "Remote.User: alias,", "X-Plan: gold,", "Authorization: own")
		if string(got.Body) != want {
			t.Errorf("%s: the service got %q, want %q", path, got.Body, want)
		}
	}
}
