package proxy_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// socketDir returns a directory whose path is short enough for a socket.
func socketDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sock") //nolint:usetesting // TMPDIR and the name of the test may be too long
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// serveSocket serves HTTP/1.1 and h2c at path, and returns a table with that endpoint.
func serveSocket(t *testing.T, path string, handler http.HandlerFunc) *routetable.Spec {
	t.Helper()
	ln, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	up := &httptest.Server{Listener: ln, Config: &http.Server{Handler: handler, Protocols: new(http.Protocols), ReadHeaderTimeout: patience}}
	up.Config.Protocols.SetHTTP1(true)
	up.Config.Protocols.SetUnencryptedHTTP2(true)
	up.Start()
	t.Cleanup(up.Close)
	spec := toUpstream()
	spec.Upstreams[0].Endpoints = []routetable.Endpoint{{URL: "unix:" + path}}
	return spec
}

func getShop(t *testing.T, g *gateway) (status int, body string) {
	t.Helper()
	answer, body, err := g.dial(t).send("GET /cart HTTP/1.1\r\nHost: shop.example\r\n\r\n").answer("GET")
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, body
}

func TestUnixSocketIsServedAndCheckedWithoutReports(t *testing.T) {
	t.Parallel()
	for protocol, version := range map[string]string{"http1": "HTTP/1.1", "h2c": "HTTP/2.0"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			var sick atomic.Bool
			dir := socketDir(t)
			spec := serveSocket(t, filepath.Join(dir, "app.sock"), func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/healthz" && (sick.Load() || r.Host != "localhost") {
					w.WriteHeader(http.StatusInternalServerError)
				}
				_, _ = io.WriteString(w, r.Proto+" "+r.Host+r.URL.Path)
			})
			spec.Upstreams[0].Protocol = protocol
			spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{
				Path: "/healthz", Interval: routetable.Duration(200 * time.Millisecond), Timeout: routetable.Duration(200 * time.Millisecond), UnhealthyAfter: 1,
			}
			g := startGateway(t, dataplane.Config{SocketDirs: []string{dir}}, spec)
			poll.Until(t, "the first check has passed", func() bool { return g.Upstreams()[0].State == "closed" })
			if status, body := getShop(t, g); status != 200 || body != version+" shop.example/cart" {
				t.Errorf("got %d %q", status, body)
			}
			sick.Store(true)
			poll.Until(t, "the check fails", func() bool { return strings.Contains(g.Upstreams()[0].Reason, "status 500") })
			if reported := g.Verdicts(); len(reported) > 0 {
				t.Errorf("the node reports %v to other nodes", reported)
			}
		})
	}
}

func TestUnixSocketOutsideTheAllowedDirectoriesIsNotReached(t *testing.T) {
	t.Parallel()
	dir := socketDir(t)
	allowed, private := filepath.Join(dir, "app"), filepath.Join(dir, "app-private.sock")
	spec := serveSocket(t, private, func(http.ResponseWriter, *http.Request) { t.Error("the private socket got a request") })
	if err := os.Mkdir(allowed, 0o700); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(allowed, "link.sock")
	if err := os.Symlink(private, link); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		path string
		dirs []string
	}{{private, nil}, {private, []string{allowed}}, {link, []string{allowed}}} {
		spec := &routetable.Spec{Routes: spec.Routes, Upstreams: []routetable.Upstream{{Name: "up", Endpoints: []routetable.Endpoint{{URL: "unix:" + tt.path}}}}}
		g := startGateway(t, dataplane.Config{SocketDirs: tt.dirs}, spec)
		if status, _ := getShop(t, g); status < 502 {
			t.Errorf("%s with %v: got %d", tt.path, tt.dirs, status)
		}
		poll.Until(t, "the status names the setting", func() bool { return strings.Contains(g.Upstreams()[0].Reason, "--socket-dir") })
	}
}

func TestFullBacklogOfAUnixSocketIsWaitedFor(t *testing.T) {
	t.Parallel()
	dir := socketDir(t)
	spec := serveSocket(t, filepath.Join(dir, "app.sock"), func(http.ResponseWriter, *http.Request) {})
	var calls atomic.Int64
	g := startGateway(t, dataplane.Config{SocketDirs: []string{dir}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if calls.Add(1) <= 5 {
			return nil, os.NewSyscallError("connect", syscall.EAGAIN)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}, spec)
	if status, body := getShop(t, g); status != 200 {
		t.Errorf("got %d %s", status, body)
	}
}
