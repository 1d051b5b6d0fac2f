package proxy_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestOriginsAreAdmittedAsTheRouteSays(t *testing.T) {
	up := startRecorder(t, always("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nAccess-Control-Allow-Origin: *\r\n\r\nok"))
	spec := toUpstream(up.addr)
	spec.Routes[0].Match = []routetable.Match{{Methods: []string{"GET", "PUT"}}}
	spec.Routes[0].CORS = &routetable.CORS{
		Origins: []string{"https://app.test", "https://*.wild.test"}, Methods: []string{"GET", "PUT"}, Headers: []string{"x-a"},
		ExposeHeaders: []string{"x-b"}, Credentials: true, MaxAge: new(routetable.Duration(10 * time.Minute)),
	}
	g := startGateway(t, dataplane.Config{}, spec)
	c := g.dial(t)
	for origin, admitted := range map[string]bool{
		"https://app.test": true, "https://a.b.wild.test": true, "HTTPS://APP.test": true,
		"http://app.test": false, "https://wild.test": false, "https://evil.test": false, "https://app.test.evil": false, "null": false,
	} {
		resp, _, _ := c.send("OPTIONS / HTTP/1.1\r\nHost: a\r\nOrigin: " + origin + "\r\nAccess-Control-Request-Method: PUT\r\n\r\n").answer("OPTIONS")
		h := resp.Header
		if resp.StatusCode != 204 || (h.Get("Access-Control-Allow-Origin") == origin) != admitted || (h.Get("Access-Control-Max-Age") == "600") != admitted ||
			(admitted && (!strings.Contains(h.Get("Access-Control-Allow-Methods"), "PUT") || h.Get("Access-Control-Allow-Headers") != "x-a")) || h.Get("Vary") != "origin" {
			t.Errorf("preflight of %s: %d %v", origin, resp.StatusCode, h)
		}
		resp, _, _ = c.send("GET / HTTP/1.1\r\nHost: a\r\nOrigin: " + origin + "\r\n\r\n").answer("GET")
		h = resp.Header
		if resp.StatusCode != 200 || (h.Get("Access-Control-Allow-Origin") == origin) != admitted || h.Get("Access-Control-Allow-Origin") == "*" ||
			(h.Get("Access-Control-Allow-Credentials") == "true") != admitted || (h.Get("Access-Control-Expose-Headers") == "x-b") != admitted {
			t.Errorf("%s: %d %v", origin, resp.StatusCode, h)
		}
	}
	if resp, _, _ := c.send("OPTIONS / HTTP/1.1\r\nHost: a\r\nOrigin: https://app.test\r\nAccess-Control-Request-Method: DELETE\r\n\r\n").answer("OPTIONS"); resp.StatusCode != 404 {
		t.Errorf("preflight of a method without a route: %d", resp.StatusCode)
	}
	for _, head := range up.seen() {
		if strings.HasPrefix(head, "OPTIONS") {
			t.Error("the upstream saw a preflight")
		}
	}
}

func TestEveryOriginMaySendCredentialsIfTheRouteSaysSo(t *testing.T) {
	spec := toUpstream(startRecorder(t, nil).addr)
	spec.Routes[0].CORS = &routetable.CORS{Origins: []string{"*"}, Headers: []string{"*"}, ExposeHeaders: []string{"x-b"}, Credentials: true}
	g := startGateway(t, dataplane.Config{}, spec)
	for _, protocol := range bothProtocols() {
		for _, method := range []string{"GET", "OPTIONS"} {
			req, err := http.NewRequest(method, "http://"+g.addr, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header = http.Header{"Origin": {"https://any.test"}, "Access-Control-Request-Method": {"GET"}, "Access-Control-Request-Headers": {"x-a"}}
			a, _ := clientOf(t, protocol).do(req)
			// Browsers accept no "*" here, and caches must not give the response to another origin.
			if h := a.Header; h.Get("Access-Control-Allow-Origin") != "https://any.test" || h.Get("Access-Control-Allow-Credentials") != "true" || h.Get("Vary") != "origin" ||
				h.Get("Access-Control-Expose-Headers") != "x-b" || (method == "OPTIONS" && h.Get("Access-Control-Allow-Headers") != "x-a") {
				t.Errorf("%s %s: %d %v", protocol, method, a.StatusCode, h)
			}
		}
	}
}

// A cache gives a stored response to every request that its Vary does not tell apart.
func TestACachedResponseWithoutOriginDoesNotBreakCORS(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	for _, origins := range []string{"*", "https://app.test", "https://*.test"} {
		for _, credentials := range []bool{false, true} {
			spec := toUpstream(up.addr)
			spec.Routes[0].CORS = &routetable.CORS{Origins: []string{origins}, Credentials: credentials, ExposeHeaders: []string{"x-b"}}
			g := startGateway(t, dataplane.Config{}, spec)
			plain, _ := g.ask(t, "")
			fetched, _ := g.ask(t, "Origin: https://app.test\r\n")
			if plain.Header.Get("Vary") == "origin" && fetched.Header.Get("Vary") == "origin" {
				continue
			}
			for _, name := range []string{"Access-Control-Allow-Origin", "Access-Control-Expose-Headers"} {
				if got, want := plain.Header.Get(name), fetched.Header.Get(name); got != want || got == "" {
					t.Errorf("%s, credentials %t: %s is %q without Origin and %q with it", origins, credentials, name, got, want)
				}
			}
		}
	}
}
