package proxy_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// WebDAV servers compare the destination of COPY and MOVE with the request that they get.
func TestWebDAVDestinationsFitTheEndpoint(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: "based", Endpoints: []routetable.Endpoint{{URL: "http://" + up.addr + "/base"}}})
	spec.Routes = append(spec.Routes,
		routetable.Route{Name: "cut", Match: []routetable.Match{{PathPrefix: "/cut"}}, Upstream: "up", Rewrite: &routetable.Rewrite{PathPrefix: new("/")}},
		routetable.Route{
			Name: "script", Match: []routetable.Match{{PathPrefix: "/script"}}, Upstream: "up", Rewrite: &routetable.Rewrite{PathPrefix: new("/")},
			RequestHeaders: &routetable.HeaderOps{Set: map[string]string{"X-Script-Name": "/script"}},
		},
		routetable.Route{Name: "based", Match: []routetable.Match{{PathPrefix: "/based"}}, Upstream: "based"},
		routetable.Route{Name: "host", Match: []routetable.Match{{PathPrefix: "/host"}}, Upstream: "up", Rewrite: &routetable.Rewrite{Host: "inner.test"}},
	)
	g := startGateway(t, dataplane.Config{}, spec)
	for _, c := range []struct{ path, to, want string }{
		{"/a", "http://a.test/b%7E//c", "http://a.test/b%7E//c"},
		{"/a", "https://a.test/b%7E//c", "http://a.test/b%7E//c"}, // TLS ends at the gateway or in front of it
		{"/a", "https://A.test:443/b", "http://a.test/b"},
		{"/a", "https://other.test/b", "https://other.test/b"},
		{"/a", "/b", "/b"},
		{"/a", "%", "%"},
		{"/cut/a", "https://a.test/cut/b", "http://a.test/b"},
		{"/cut/a", "/cut/b", "/b"},
		{"/cut/a", "https://a.test/cutter/b", "https://a.test/cutter/b"},
		{"/script/a", "https://a.test/script/b", "http://a.test/script/b"},
		{"/based/a", "http://a.test/based/b", "http://a.test/base/based/b"},
		{"/host/a", "https://a.test/host/b", "http://inner.test/host/b"},
	} {
		for _, method := range []string{"COPY", "MOVE", "GET"} {
			want := c.want
			if method == "GET" {
				want = c.to
			}
			g.dial(t).send(method + " " + c.path + " HTTP/1.1\r\nHost: a.test\r\nDestination: " + c.to + "\r\nDepth: 0\r\n\r\n").answer(method)
			heads := up.seen()
			if head := heads[len(heads)-1]; !strings.Contains(head, "\r\nDestination: "+want+"\r\n") {
				t.Errorf("%s %s to %s: the endpoint got\n%s", method, c.path, c.to, head)
			}
		}
	}
}

// Radicale takes its own port from X-Forwarded-Port, or else from X-Forwarded-Proto.
func TestTheForwardedPortAgreesWithAWebDAVDestination(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	for name, port := range map[string]string{"request": "${request.port}", "fixed": "8000"} {
		spec.Routes = append(spec.Routes, routetable.Route{
			Name: name, Hosts: []string{name + ".test"}, Upstream: "up", RequestHeaders: &routetable.HeaderOps{Set: map[string]string{"X-Forwarded-Port": port}},
		})
	}
	g := startGateway(t, dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, spec)
	const secure = "X-Forwarded-Proto: https\r\n"
	for _, c := range []struct {
		host, headers string
		want          []string
	}{
		{"a.test", "Destination: http://a.test/b\r\n", nil},
		{"a.test", secure + "Destination: /b\r\n", nil},
		{"a.test", secure + "Destination: https://a.test/b\r\n", []string{"80"}},
		{"a.test", secure + "X-Forwarded-Port: 443\r\nDestination: https://a.test/b\r\n", []string{"80"}},
		{"request.test", secure + "X-Forwarded-Port: 443\r\nDestination: https://request.test/b\r\n", []string{"80"}},
		{"request.test", secure + "X-Forwarded-Port: 443\r\nDestination: /b\r\n", []string{"443"}},
		{"fixed.test", secure + "Destination: https://fixed.test/b\r\n", []string{"8000"}},
		{"a.test:8443", secure + "Destination: https://a.test:8443/b\r\n", nil},
	} {
		g.dial(t).send("MOVE /a HTTP/1.1\r\nHost: " + c.host + "\r\n" + c.headers + "\r\n").answer("MOVE")
		heads := up.seen()
		var got []string
		for line := range strings.Lines(strings.ToLower(heads[len(heads)-1])) {
			if port, ok := strings.CutPrefix(line, "x-forwarded-port:"); ok {
				got = append(got, strings.TrimSpace(port))
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%q: the endpoint got the ports %q, want %q", c.headers, got, c.want)
		}
	}
}

func TestARouteCanKeepTheSchemeAndHostOfAWebDAVDestination(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	spec := inUS(up.addr + "/base")
	spec.Routes[0].WebDAVDestination = "client"
	spec.Routes[0].Match = []routetable.Match{{PathPrefix: "/dav"}}
	spec.Routes[0].Rewrite = &routetable.Rewrite{PathPrefix: new("/"), Host: "inner.test"}
	eu, us := pair(t, spec, nil)
	for region, g := range map[string]*linked{"the same region": us, "another region": eu} {
		g.dial(t).send("MOVE /dav/a HTTP/1.1\r\nHost: a.test\r\nDestination: https://a.test/dav/b\r\n\r\n").answer("MOVE")
		heads := up.seen()
		head := heads[len(heads)-1]
		if !strings.Contains(head, "\r\nDestination: https://a.test/base/b\r\n") || strings.Contains(head, "x-forwarded-port") {
			t.Errorf("an endpoint in %s got\n%s", region, head)
		}
	}
}
