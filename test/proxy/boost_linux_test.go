package proxy_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/poll"
)

// windowClamps records the connections of a gateway to its endpoints.
type windowClamps struct {
	mu    sync.Mutex
	conns []net.Conn
}

func (w *windowClamps) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conns = append(w.conns, c)
	return c, err
}

// count returns how many connections are open, and how many of them allow a window of more than 1 MiB.
func (w *windowClamps) count() (open, large int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		socket.Raw(c).Control(func(fd uintptr) {
			open++
			if clamp, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP); clamp > 1<<20 {
				large++
			}
		})
	}
	return open, large
}

func TestOnlyAFewFastDownloadsGetLargeSocketBuffers(t *testing.T) {
	piece := make([]byte, 1<<20)
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "134217728")
		for range 128 {
			w.Write(piece)
		}
	}))
	t.Cleanup(up.Close)
	for _, protocol := range bothProtocols() {
		t.Run(protocol, func(t *testing.T) {
			var toEndpoint windowClamps
			cfg := dataplane.Config{MemoryBudget: 100 << 20, Dial: toEndpoint.dial}
			g := startSecureGateway(t, cfg, toUpstream(addressOf(up.URL)), serverTLS(t))
			// begin starts a download on a new connection. It reads 8 MiB, and more until some download has a large buffer.
			begin := func() io.Reader {
				transport := &http.Transport{ForceAttemptHTTP2: protocol == "HTTP/2", TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
				t.Cleanup(transport.CloseIdleConnections)
				response, err := (&http.Client{Transport: transport}).Get("https://" + g.addr)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { response.Body.Close() })
				for large := 0; large == 0; _, large = toEndpoint.count() {
					if _, err := io.CopyN(io.Discard, response.Body, 8<<20); err != nil {
						t.Fatalf("no download got a large buffer: %v", err)
					}
				}
				return response.Body
			}
			expect := func(what string, open, large int) {
				poll.Until(t, what, func() bool {
					gotOpen, gotLarge := toEndpoint.count()
					return gotOpen == open && gotLarge == large
				})
			}
			first := begin()
			expect("the first download has a large buffer", 1, 1)
			second := begin()
			expect("the budget has no room for a second large buffer", 2, 1)
			if _, err := io.Copy(io.Discard, first); err != nil {
				t.Fatal(err)
			}
			poll.Until(t, "the connection with the large buffer is closed", func() bool {
				open, _ := toEndpoint.count()
				return open == 1
			})
			for large := 0; large == 0; _, large = toEndpoint.count() {
				if _, err := io.CopyN(io.Discard, second, 8<<20); err != nil {
					t.Fatalf("the second download got no large buffer after the first had ended: %v", err)
				}
			}
		})
	}
}
