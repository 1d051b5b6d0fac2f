package dataplane

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/routetable"
)

// A forwarded request counts once, even if it goes on to another address of the host name.
func TestAForwardedRequestIsCountedOnce(t *testing.T) {
	up := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer up.Close()
	var refused atomic.Int64
	s := New(Config{
		Node: "us-1", Region: "us", Link: func(string) *tls.Config { return nil },
		Resolve: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3"), netip.MustParseAddr("127.0.0.4")}, nil
		},
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if !strings.HasPrefix(address, "127.0.0.2:") {
				refused.Add(1)
				return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
			}
			return new(net.Dialer).DialContext(ctx, network, up.Listener.Addr().String())
		},
	}, zerolog.Nop(), prometheus.NewRegistry())
	table, problems := routetable.Compile(&routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "up", Endpoints: []routetable.Endpoint{{URL: "http://pool.test", Region: "us"}}}},
		Routes:    []routetable.Route{{Name: "all", Upstream: "up"}},
	})
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	s.Publish(table, nil)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, Listener{Name: "mesh", Listener: ln, Link: true}) }()

	const requests = 20
	var clients sync.WaitGroup
	for range requests {
		clients.Go(func() {
			r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+ln.Addr().String(), http.NoBody)
			r.Header.Set("x-meshgw-link", "hop=1;node=eu-1;region=eu;upstream=up")
			response, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				t.Error(err)
				return
			}
			_ = response.Body.Close()
			if response.StatusCode != http.StatusOK {
				t.Errorf("status %d", response.StatusCode)
			}
		})
	}
	clients.Wait()
	traffic := &s.table.Load().Upstreams[0].Shared.Traffic
	if in, out := traffic.ForwardedIn.Load(), traffic.ForwardedServed.Load(); in != requests || out != requests {
		t.Errorf("%d requests were counted as %d, and as %d that got a slot", requests, in, out)
	}
	if refused.Load() == 0 {
		t.Error("no request went to an address that refuses connections")
	}
	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
