package proxy_test

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
)

// A load balancer keeps its connections idle for minutes, and loses a request if the node closes one
// first.
func TestIdleConnectionsOfProxiesStayOpenForLonger(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	cfg := dataplane.Config{IdleTimeout: time.Second}
	others := startGateway(t, cfg, toUpstream(up.addr))
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	proxies := startGateway(t, cfg, toUpstream(up.addr))
	open := []*client{others.dial(t), proxies.dial(t)}
	for _, c := range open {
		c.send(get).answer("GET")
	}
	raw := dialRawHTTP2(t, others.addr)
	if err := raw.get(1, "/"); err != nil {
		t.Fatal(err)
	}
	if left := raw.until(patience, func(f http2.Frame) bool { return f.Header().Type == http2.FrameGoAway }); left == nil {
		t.Error("the end of an idle HTTP/2 connection is not announced")
	}
	if rest := open[0].rest(); rest != "" {
		t.Errorf("%q", rest)
	}
	if a, body, _ := open[1].send(get).answer("GET"); a.StatusCode != 200 || body != "ok" {
		t.Errorf("the proxy's: %d %q", a.StatusCode, body)
	}
}

func TestRequestLinesAndHeadersAreAsLargeAsTheSettingsAllow(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{MaxRequestLine: 20 << 10, MaxHeader: 60 << 10}, toUpstream(up.addr))
	for _, protocol := range bothProtocols() {
		for _, test := range []struct{ line, header, status int }{{19 << 10, 30 << 10, 200}, {21 << 10, 0, 414}, {0, 61 << 10, 431}} {
			if protocol == "HTTP/2" && test.status == 431 {
				continue // the client knows the limit, and does not send it
			}
			req, err := http.NewRequest(http.MethodGet, "http://"+g.addr+"/"+strings.Repeat("a", test.line), http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("X-Large", strings.Repeat("b", test.header))
			if a, _ := clientOf(t, protocol).do(req); a.StatusCode != test.status {
				t.Errorf("%s, %d and %d bytes: %d, want %d", protocol, test.line, test.header, a.StatusCode, test.status)
			}
		}
	}
}
