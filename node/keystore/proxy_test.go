package keystore

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

// outside is a proxy on loopback. It reaches the servers of a test by any name, and notes who was asked for.
type outside struct {
	secure, plain string // addresses of the servers behind it
	fails         func(host string) bool

	mu    sync.Mutex // guards the field below
	asked []string
}

func (o *outside) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	o.asked = append(o.asked, r.Host)
	o.mu.Unlock()
	if o.fails != nil && o.fails(r.Host) {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	to := o.plain
	if r.Method == http.MethodConnect {
		to = o.secure
	}
	server, err := net.Dial("tcp", to)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer client.Close()
	if r.Method != http.MethodConnect {
		_ = r.Write(server)
		response, err := http.ReadResponse(bufio.NewReader(server), r)
		if err == nil {
			_ = response.Write(client)
			_ = response.Body.Close()
		}
		return
	}
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	var copying sync.WaitGroup
	copying.Go(func() {
		_, _ = io.Copy(server, buffered)
		_ = server.(*net.TCPConn).CloseWrite()
	})
	_, _ = io.Copy(client, server)
	_ = client.Close()
	copying.Wait()
}

// behind returns a fetcher that uses the proxy o. Without it, only the hosts in near are reached.
func behind(t *testing.T, o *outside, near ...string) *fetcher {
	t.Helper()
	keys := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.URL.Query().Get("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, "keys")
	})
	plain, secure, proxy := httptest.NewServer(keys), httptest.NewTLSServer(keys), httptest.NewServer(o)
	t.Cleanup(func() { plain.Close(); secure.Close(); proxy.Close() })
	o.plain, o.secure = plain.Listener.Addr().String(), secure.Listener.Addr().String()
	f := newFetcher(func(to netip.AddrPort) bool { return to.Addr().IsLinkLocalUnicast() })
	at, err := url.Parse(proxy.URL)
	if err != nil {
		t.Fatal(err)
	}
	f.proxy = func(*url.URL) (*url.URL, error) { return at, nil }
	f.lookup = func(ctx context.Context, _, host string) ([]netip.Addr, error) {
		if address, err := netip.ParseAddr(host); err == nil {
			return []netip.Addr{address}, nil
		}
		if address, ok := map[string]string{"known.example.com": "203.0.113.7", "metadata.example.com": "169.254.169.254"}[host]; ok {
			return []netip.Addr{netip.MustParseAddr("203.0.113.8"), netip.MustParseAddr(address)}, nil
		}
		if host == "silent.example.com" {
			<-ctx.Done()
		}
		return nil, errors.New("no such host")
	}
	trusted := secure.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	f.proxied.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: trusted}
	f.direct = &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: trusted},
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			host, port, _ := net.SplitHostPort(address)
			if !slices.Contains(near, host) {
				return nil, errors.New("not reached: " + host)
			}
			to := o.plain
			if port == "443" {
				to = o.secure
			}
			return new(net.Dialer).DialContext(ctx, "tcp", to)
		},
	}
	return f
}

func TestIssuersAreAskedThroughTheProxy(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]struct {
		asked string // of the proxy
		err   string
	}{
		"https://known.example.com/":                                {"known.example.com:443", ""},
		"http://known.example.com/":                                 {"known.example.com", ""},
		"https://unknown.example.com/":                              {"unknown.example.com:443", ""},
		"https://silent.example.com/":                               {"silent.example.com:443", ""},
		"http://unknown.example.com/":                               {"", "not reached: unknown.example.com"},
		"https://metadata.example.com/":                             {"", "not reached: metadata.example.com"},
		"http://169.254.169.254/latest/":                            {"", "not reached: 169.254.169.254"},
		"http://[::ffff:169.254.169.254]/latest":                    {"", "not reached: ::ffff:169.254.169.254"},
		"http://known.example.com/?to=http://metadata.example.com/": {"known.example.com", "not asked for names without an allowed address"},
	} {
		o := new(outside)
		data, err := behind(t, o).fetch(t.Context(), address)
		switch {
		case want.err == "" && (err != nil || string(data) != "keys"):
			t.Errorf("%s: got %q, %v", address, data, err)
		case want.err != "" && (err == nil || !strings.Contains(err.Error(), want.err)):
			t.Errorf("%s: got %v, want %s", address, err, want.err)
		}
		if asked := strings.Join(o.asked, " "); asked != want.asked {
			t.Errorf("%s: the proxy was asked for %q, want %q", address, asked, want.asked)
		}
	}
}

func TestAnIssuerThatTheProxyDoesNotReachIsAskedDirectly(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	refuses, hangs := func(string) bool { return true }, func(string) bool { <-ended; return true }
	for _, tt := range []struct {
		address string
		fails   func(string) bool
	}{{"https://known.example.com/", refuses}, {"http://known.example.com/", refuses}, {"https://known.example.com/", hangs}} {
		f := behind(t, &outside{fails: tt.fails}, "known.example.com")
		if data, err := f.fetch(t.Context(), tt.address); err != nil || string(data) != "keys" {
			t.Errorf("%s: got %q, %v", tt.address, data, err)
		}
	}
	close(ended)
}
