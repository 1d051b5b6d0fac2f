package http3

import (
	"bufio"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

const streamRoutes = `
upstreams: [{name: web, endpoints: [%q]}]
routes:
  - {name: web, auth: {api_key: {}}, plans: [pro], upstream: web, timeouts: {request: 10m, response: 10m, idle: 10m}}
  - {name: gathered, match: [{path: /gathered}], gather: [{name: part, path: /silent, required: true}]}`

// streams has the state of each stream at the client and at the service, by the side and the stream's name.
type streams struct {
	mu     sync.Mutex
	isOpen map[string]bool
}

// track records a stream as open until wait returns.
func (s *streams) track(name string, wait func()) {
	set := func(isOpen bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.isOpen[name] = isOpen
	}
	set(true)
	wait()
	set(false)
}

// check returns an error unless there are count states, and exactly the streams that have text in their name are open.
func (s *streams) check(count int, text string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, isOpen := range s.isOpen {
		if isOpen != strings.Contains(name, text) {
			return fmt.Errorf("%s: open is %v", name, isOpen)
		}
	}
	if len(s.isOpen) != count {
		return fmt.Errorf("got %d states, want %d: %v", len(s.isOpen), count, s.isOpen)
	}
	return nil
}

// ServeHTTP keeps a request open until the gateway ends it.
func (s *streams) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.track("service "+r.URL.RawQuery, func() {
		if r.URL.Path == "/socket" {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n")
			io.Copy(io.Discard, conn)
			return
		}
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/events" {
			io.WriteString(w, "data: hello\n\n")
			http.NewResponseController(w).Flush()
		}
		<-r.Context().Done()
	})
}

// trickle is an endless upload.
type trickle struct{}

func (trickle) Read(p []byte) (int, error) {
	time.Sleep(100 * time.Millisecond)
	return min(len(p), 4096), nil
}

func TestEveryKindOfStreamEndsWhenItsTenantLosesAccess(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	all := &streams{isOpen: map[string]bool{}}
	service := httptest.NewServer(all)
	t.Cleanup(service.Close)
	s.routes = fmt.Sprintf(streamRoutes, service.URL)
	n := s.start("a")
	h1 := &http.Transport{TLSClientConfig: s.trusting()}
	h2 := &http.Transport{TLSClientConfig: s.trusting(), ForceAttemptHTTP2: true, MaxConnsPerHost: 1}
	clients := map[string]http.RoundTripper{"h1": h1, "h2": h2, "h3": s.client(s.trusting())}

	count := 0
	for _, key := range []string{"kept", "lost"} {
		first := api.TenantKeyRequest{Name: "first", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(key)))}
		_, err := n.Admin.CreateTenant(t.Context(), key, api.TenantSignUp{Plan: "pro", Key: first}, api.TenantOptions{})
		check(t, err)
		for protocol, client := range clients {
			for _, kind := range []string{"events", "silent", "upload", "gathered"} {
				name := key + "-" + protocol + "-" + kind
				r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+n.Listen.HTTPS+"/"+kind+"?"+name, nil)
				check(t, err)
				r.Header.Set("x-api-key", key)
				if kind == "upload" {
					r.Method, r.Body = http.MethodPost, io.NopCloser(trickle{})
				}
				go all.track("client "+name, func() { expectFailure(t, client, r) })
				count += 2
			}
		}
		name := key + "-websocket"
		conn := openSocket(t, n.Listen.HTTPS, s.trusting(), name, key)
		go all.track("client "+name, func() { io.Copy(io.Discard, conn) })
		count += 2
	}
	poll.NoError(t, "all streams are open", func() error { return all.check(count, "") })

	_, err := n.Admin.RevokeTenantKey(t.Context(), "lost", api.TenantKeyRevocation{Name: "first"}, api.TenantOptions{})
	check(t, err)
	poll.Within(t, time.Minute, "only the other tenant has streams", func() error { return all.check(count, "kept") })
	poll.NoError(t, "the log says why the streams were closed", func() error {
		if got, want := strings.Count(n.Log(), `"error":"access_ended"`), 4*len(clients)+1; got != want {
			return fmt.Errorf("got %d lines with access_ended, want %d", got, want)
		}
		return nil
	})
}

// expectFailure sends a request, and fails the test if its response looks complete and successful.
func expectFailure(t *testing.T, client http.RoundTripper, r *http.Request) {
	t.Helper()
	response, err := client.RoundTrip(r)
	if err != nil {
		return
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err == nil && response.StatusCode == http.StatusOK {
		t.Errorf("%s has ended like a complete response", r.URL)
	}
}

// openSocket opens a WebSocket.
func openSocket(t *testing.T, addr string, config *tls.Config, name, key string) net.Conn {
	t.Helper()
	conn, err := (&tls.Dialer{Config: config}).DialContext(t.Context(), "tcp", addr)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "GET /socket?%s HTTP/1.1\r\nHost: shop.test\r\nx-api-key: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\nSec-WebSocket-Version: 13\r\n\r\n", name, key)
	if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(line, " 101 ") {
		t.Fatalf("%s got %q and the error %v", name, line, err)
	}
	return conn
}
