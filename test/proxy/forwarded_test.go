package proxy_test

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestOnlyTrustedProxiesAreBelieved(t *testing.T) {
	const request = "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 1.2.3.4, 6.6.6.6, 10.0.0.1\r\nX-Forwarded-Proto: https\r\nX-Forwarded-Host: www.test\r\n\r\n"
	for _, test := range []struct{ trusted, client, forwarded, proto string }{
		{"", "127.0.0.1", "127.0.0.1", "http"},
		{"127.0.0.0/8", "10.0.0.1", "1.2.3.4, 6.6.6.6, 10.0.0.1, 127.0.0.1", "https"},
		{"127.0.0.0/8 10.0.0.0/8", "6.6.6.6", "1.2.3.4, 6.6.6.6, 10.0.0.1, 127.0.0.1", "https"},
	} {
		up := startRecorder(t, nil)
		var cfg dataplane.Config
		for text := range strings.FieldsSeq(test.trusted) {
			cfg.TrustedProxies = append(cfg.TrustedProxies, netip.MustParsePrefix(text))
		}
		g := startGateway(t, cfg, toUpstream(up.addr))
		g.dial(t).send(request).answer("GET")
		head := up.seen()[0]
		if !strings.Contains(head, "\r\nx-forwarded-for: "+test.forwarded+"\r\n") || !strings.Contains(head, "\r\nx-forwarded-proto: "+test.proto+"\r\n") {
			t.Errorf("trusting %q: upstream saw %q", test.trusted, head)
		}
		g.stop()
		if !strings.Contains(g.log.String(), `"client_ip":"`+test.client+`"`) {
			t.Errorf("trusting %q: log %s", test.trusted, g.log)
		}
	}
}

// Everything that tells the client or the endpoint how the client came has it from the
// load balancer that ended TLS.
func TestTheSchemeAndPortOfTheClientAreToldEverywhere(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Upstreams[0].Balance = &routetable.Balance{Sticky: &routetable.Sticky{}}
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{Set: map[string]string{"x-scheme": "${request.scheme}"}}
	spec.Routes = append(spec.Routes,
		routetable.Route{Name: "moved", Match: []routetable.Match{{PathPrefix: "/old"}}, Redirect: &routetable.Redirect{PathPrefix: new("/new")}},
		routetable.Route{Name: "host", Match: []routetable.Match{{PathPrefix: "/host"}}, Redirect: &routetable.Redirect{Host: "www.test"}},
	)
	for _, c := range []struct{ fields, host, scheme, port, location, elsewhere string }{
		{"", "shop.test", "http", "", "http://shop.test/new", "http://www.test/host"},
		{"X-Forwarded-Proto: https", "shop.test", "https", "", "https://shop.test/new", "https://www.test/host"},
		{"X-Forwarded-Proto: HTTPS", "shop.test:8443", "https", "", "https://shop.test:8443/new", "https://www.test:8443/host"},
		{"X-Forwarded-Proto: wss", "shop.test", "https", "", "https://shop.test/new", "https://www.test/host"},
		{"X-Forwarded-Proto: https\nX-Forwarded-Port: 8443", "shop.test", "https", "8443", "https://shop.test:8443/new", "https://www.test:8443/host"},
		{"X-Forwarded-Proto: https\nX-Forwarded-Port: 443", "shop.test:8080", "https", "443", "https://shop.test/new", "https://www.test/host"},
		{"X-Forwarded-Proto: https\nX-Forwarded-Port: 80", "shop.test", "https", "", "https://shop.test/new", "https://www.test/host"}, // its own, behind what ended TLS
		{"X-Forwarded-Proto: gopher\nX-Forwarded-Port: x", "shop.test", "http", "", "http://shop.test/new", "http://www.test/host"},
		// Each proxy has added what it has seen; the first member is a client's invention.
		{"X-Forwarded-For: 6.6.6.6, 127.0.0.9\nX-Forwarded-Proto: http, https, http", "shop.test", "https", "", "https://shop.test/new", "https://www.test/host"},
		{"X-Forwarded-Host: evil.test\nX-Forwarded-Prefix: /evil", "shop.test", "http", "", "http://shop.test/new", "http://www.test/host"},
	} {
		for _, trusted := range []bool{true, false} {
			var cfg dataplane.Config
			if trusted {
				cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			} else {
				c.scheme, c.port = "http", ""
				c.location, c.elsewhere = "http://shop.test/new", "http://www.test/host"
				if strings.Contains(c.host, ":") {
					c.location, c.elsewhere = "http://"+c.host+"/new", "http://www.test"+strings.TrimPrefix(c.host, "shop.test")+"/host"
				}
			}
			g := startGateway(t, cfg, spec)
			for _, protocol := range bothProtocols() {
				client := clientOf(t, protocol)
				client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
				ask := func(path string) Answer {
					req, err := http.NewRequest("GET", "http://"+g.addr+path, nil)
					if err != nil {
						t.Fatal(err)
					}
					req.Host = c.host
					for line := range strings.SplitSeq(c.fields, "\n") {
						if name, value, ok := strings.Cut(line, ": "); ok {
							req.Header.Set(name, value)
						}
					}
					a, _ := client.do(req)
					return a
				}
				if got := ask("/old").Header.Get("Location"); got != c.location {
					t.Errorf("%s, %q, trusted %v: to %s, want %s", protocol, c.fields, trusted, got, c.location)
				}
				if got := ask("/host").Header.Get("Location"); got != c.elsewhere {
					t.Errorf("%s, %q, trusted %v: to %s, want %s", protocol, c.fields, trusted, got, c.elsewhere)
				}
				a := ask("/")
				if got := a.Header.Get("Set-Cookie"); strings.Contains(got, "; Secure") != (c.scheme == "https") {
					t.Errorf("%s, %q, trusted %v: cookie %s", protocol, c.fields, trusted, got)
				}
				heads := up.seen()
				head := heads[len(heads)-1]
				want := "\r\nx-forwarded-proto: " + c.scheme + "\r\nx-forwarded-host: " + c.host + "\r\n"
				if c.port != "" {
					want += "x-forwarded-port: " + c.port + "\r\n"
				}
				if !strings.Contains(head, want) || !strings.Contains(head, "\r\nx-scheme: "+c.scheme+"\r\n") || (c.port == "" && strings.Contains(head, "x-forwarded-port")) ||
					strings.Contains(head, "evil") {
					t.Errorf("%s, %q, trusted %v: the endpoint got %q", protocol, c.fields, trusted, head)
				}
			}
			g.stop()
		}
	}
}

func TestHostAndPrefixAreBelievedOnlyInTheFieldsThatAreNamed(t *testing.T) {
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Routes = append(spec.Routes,
		routetable.Route{Name: "moved", Match: []routetable.Match{{PathPrefix: "/old"}}, Redirect: &routetable.Redirect{PathPrefix: new("/new")}},
		routetable.Route{Name: "secret", Hosts: []string{"admin.test"}, Respond: &routetable.Respond{Status: 403}},
	)
	const asked = " HTTP/1.1\r\nHost: inner.test\r\nX-Forwarded-Proto: https\r\nX-Forwarded-Host: admin.test:8443\r\nX-Forwarded-Prefix: /shop/\r\n\r\n"
	for _, c := range []struct {
		trusted, host, prefix   string
		location, sent, sentNot string
	}{
		{"127.0.0.0/8", "x-forwarded-host", "x-forwarded-prefix", "https://admin.test:8443/shop/new", "x-forwarded-host: admin.test:8443\r\nx-forwarded-prefix: /shop\r\n", "inner.test:"},
		{"127.0.0.0/8", "", "", "https://inner.test/new", "x-forwarded-host: inner.test\r\n", "prefix"},
		{"10.0.0.0/8", "x-forwarded-host", "x-forwarded-prefix", "http://inner.test/new", "x-forwarded-host: inner.test\r\n", "prefix"},
	} {
		g := startGateway(t, dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix(c.trusted)}, ForwardedHost: c.host, ForwardedPrefix: c.prefix}, spec)
		conn := g.dial(t)
		if a, _, _ := conn.send("GET /old" + asked).answer("GET"); a.Header.Get("Location") != c.location {
			t.Errorf("%+v: to %s", c, a.Header.Get("Location"))
		}
		a, _, _ := conn.send("GET /" + asked).answer("GET")
		heads := up.seen()
		if head := heads[len(heads)-1]; a.StatusCode != 200 || !strings.Contains(head, c.sent) || strings.Contains(head, c.sentNot) {
			t.Errorf("%+v: %d, the endpoint got %q", c, a.StatusCode, head)
		}
	}
}
