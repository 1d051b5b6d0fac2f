package proxy_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

const proxyLine = "PROXY TCP4 192.0.2.7 10.0.0.1 8080 443\r\n"

// balanced takes all of loopback for load balancers.
func balanced(more dataplane.Config) dataplane.Config {
	more.ProxyProtocol = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	return more
}

// tellsClient is a spec of one route that tells clients their address.
func tellsClient() *routetable.Spec {
	spec := answering("ok")
	spec.Routes[0].ResponseHeaders = &routetable.HeaderOps{Set: map[string]string{"x-client": "${client.ip}"}}
	return spec
}

func TestClientsBehindALoadBalancerAreKnown(t *testing.T) {
	g := startGateway(t, balanced(dataplane.Config{}), tellsClient())
	for header, want := range map[string]string{proxyLine: "192.0.2.7", "PROXY UNKNOWN\r\n": "127.0.0.1"} {
		c := g.dial(t)
		for i, text := range []string{header[:9], header[9:] + get, get} { // the same for all requests of the connection
			c.send(text)
			if i == 0 {
				continue
			}
			if resp, _, _ := c.answer("GET"); resp.StatusCode != 200 || resp.Header.Get("x-client") != want {
				t.Errorf("%q: status %d, client %q, want %s", header, resp.StatusCode, resp.Header.Get("x-client"), want)
			}
		}
	}
	if got := g.dial(t).send(get).rest(); got != "" {
		t.Errorf("without a header: %q", got)
	}
	poll.True(t, func() bool {
		return strings.Contains(metricsText(t, g.reg), "meshgw_connections_closed_total{reason=\"proxy_header\"} 1\n") &&
			strings.Contains(g.log.String(), "no header of the PROXY protocol")
	})
}

func TestClientsBehindALoadBalancerAreKnownOverTLSAndHTTP2(t *testing.T) {
	certs, err := edgetls.New(edgetls.Options{Files: []edgetls.File{certificateFile(t, "a.test"), certificateFile(t, "10.0.0.1")}})
	if err != nil {
		t.Fatal(err)
	}
	g := startSecureGateway(t, balanced(dataplane.Config{}), tellsClient(), certs.Config())
	for _, http2 := range []bool{false, true} {
		client := http.Client{Transport: &http.Transport{
			ForceAttemptHTTP2: http2, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
				c, err := new(net.Dialer).DialContext(ctx, network, addr)
				if err == nil {
					_, err = io.WriteString(c, proxyLine)
				}
				return c, err
			},
		}}
		t.Cleanup(client.CloseIdleConnections)
		resp, err := client.Get("https://" + g.addr)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("x-client"); got != "192.0.2.7" || (resp.ProtoMajor == 2) != http2 {
			t.Errorf("client %q by %s", got, resp.Proto)
		}
		if shown := resp.TLS.PeerCertificates[0].Subject.CommonName; shown != "10.0.0.1" {
			t.Errorf("a client that came to 10.0.0.1 gets the certificate of %s", shown)
		}
	}
}

// A load balancer of TCP that ends TLS says so in version 2.
func TestALoadBalancerOfTCPTellsTheScheme(t *testing.T) {
	const before = "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x14\xc0\x00\x02\x07\x0a\x00\x00\x01\x1f\x90\x01\xbb\x20\x00\x05"
	spec := &routetable.Spec{Routes: []routetable.Route{{Name: "moved", Redirect: &routetable.Redirect{Path: "/new"}}}}
	g := startGateway(t, balanced(dataplane.Config{}), spec)
	for ssl, want := range map[string]string{"\x01": "https://a/new", "\x00": "http://a/new"} {
		a, _, _ := g.dial(t).send(before + ssl + "\x00\x00\x00\x00" + get).answer("GET")
		if got := a.Header.Get("Location"); got != want {
			t.Errorf("%q: to %s, want %s", ssl, got, want)
		}
	}
}

func TestConnectionsBehindALoadBalancerAreCountedByClient(t *testing.T) {
	g := startGateway(t, balanced(dataplane.Config{MaxConnsPerIP: 1}), tellsClient())
	for i := range 3 {
		header := strings.Replace(proxyLine, "192.0.2.7", fmt.Sprintf("192.0.2.%d", i+1), 1)
		first := g.dial(t).send(header + get)
		if resp, _, _ := first.answer("GET"); resp.StatusCode != 200 {
			t.Errorf("client %d: status %d", i, resp.StatusCode)
		}
		if got := g.dial(t).send(header).rest(); got != "" {
			t.Errorf("a second connection of client %d: %q", i, got)
		}
	}
}
