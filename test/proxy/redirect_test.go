package proxy_test

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestRedirectsEnd(t *testing.T) {
	t.Parallel()
	text := func(name string) *routetable.Respond { return &routetable.Respond{Status: 200, Body: name} }
	spec := &routetable.Spec{Routes: []routetable.Route{
		{Name: "to-https", Listeners: []string{"http"}, Redirect: &routetable.Redirect{Scheme: "https", Status: 308}},
		{Name: "shop", Hosts: []string{"shop.test"}, Listeners: []string{"https"}, Respond: text("shop")},
		{Name: "www", Hosts: []string{"www.shop.test"}, Listeners: []string{"https"}, Redirect: &routetable.Redirect{Host: "shop.test"}},
		{Name: "own", Hosts: []string{"own.test"}, Redirect: &routetable.Redirect{Host: "OWN.test"}},
		{Name: "closed", Hosts: []string{"own.test"}, Match: []routetable.Match{{PathPrefix: "/closed"}}, Listeners: []string{"http"}, Redirect: &routetable.Redirect{Scheme: "https"}},
		{Name: "moved", Hosts: []string{"own.test"}, Match: []routetable.Match{{PathPrefix: "/a"}}, Redirect: &routetable.Redirect{PathPrefix: new("/a/")}},
	}}
	trusting := startGateway(t, dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, spec)
	distrusting := startGateway(t, dataplane.Config{}, spec)
	for _, test := range []struct {
		gateway           *gateway
		host, path, proto string
		status            int
		want              string // location, body or error
	}{
		{trusting, "shop.test", "/cart?x=1", "http", 308, "https://shop.test/cart?x=1"},
		{trusting, "shop.test", "/cart?x=1", "https", 200, "shop"},
		{trusting, "shop.test:443", "/", "https", 200, "shop"},
		{trusting, "shop.test:8443", "/", "https", 200, "shop"},
		{trusting, "other.test:8443", "/", "https", 308, "https://other.test/"},
		{trusting, "www.shop.test", "/cart", "https", 302, "https://shop.test/cart"},
		{trusting, "other.test", "/", "https", 404, "no_route"},
		{trusting, "own.test", "/", "http", 508, "redirect_loop"},
		{trusting, "own.test", "/closed", "https", 508, "redirect_loop"}, // of route own
		{trusting, "own.test", "/a/b", "https", 508, "redirect_loop"},
		{distrusting, "shop.test", "/cart", "http", 308, "https://shop.test/cart"},
		{distrusting, "shop.test", "/cart", "https", 508, "--trusted-proxies"},
		{distrusting, "shop.test", "/cart", "", 308, "https://shop.test/cart"},
	} {
		a, body, _ := test.gateway.dial(t).send("GET " + test.path + " HTTP/1.1\r\nHost: " + test.host + "\r\nX-Forwarded-Proto: " + test.proto + "\r\n\r\n").answer("GET")
		if a.StatusCode != test.status || !strings.Contains(a.Header.Get("Location")+" "+body, test.want) {
			t.Errorf("%s%s by %q: %d %q %s, want %d %s", test.host, test.path, test.proto, a.StatusCode, a.Header.Get("Location"), body, test.status, test.want)
		}
	}
}

// Routes for the listener https may be open to fewer clients than those for a listener of the route table.
func TestARedirectAtAListenerOfTheTableReachesNoOther(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, &routetable.Spec{Routes: []routetable.Route{
		{Name: "to-https", Listeners: []string{"edge"}, Redirect: &routetable.Redirect{Scheme: "https"}},
		{Name: "inside", Listeners: []string{"https"}, Respond: &routetable.Respond{Status: 200}},
	}})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g.AddListener(&dataplane.Listener{Name: "edge", Listener: ln})
	g.addr = ln.Addr().String()
	a, body, _ := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-Proto: https\r\n\r\n").answer("GET")
	if a.StatusCode != 508 {
		t.Errorf("got %d %s", a.StatusCode, body)
	}
}
