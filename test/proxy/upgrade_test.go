package proxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// switching is an endpoint that agrees to every Upgrade once it has the body, and echoes then.
func switching(head string, c net.Conn, r *bufio.Reader) bool {
	req, err := readBody(head, r)
	if err != nil {
		return false
	}
	to, _, _ := strings.Cut(req.Header.Get("Upgrade"), ",")
	if to == "" {
		_, err = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\nContent-Length: 16\r\n\r\nupgrade required")
		return err == nil
	}
	_, _ = fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: %s\r\n\r\n", to)
	_, _ = io.Copy(c, r)
	return false
}

// Those of docker exec, kubectl exec and Tailscale, among others.
func TestClientsSwitchToProtocolsThatTheEndpointAgreesTo(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, switching)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	long := strings.Repeat("x", 20_000)
	for _, test := range []struct{ asked, body, want string }{
		{"tailscale-control-protocol", "Content-Length: 0\r\n\r\n", "tailscale-control-protocol"},
		{"tcp", "Content-Length: 14\r\n\r\n{\"Tty\": false}", "tcp"},
		{"tcp", "Content-Length: 20000\r\n\r\n" + long, "tcp"},
		{"tcp", "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n", "tcp"},
		{"SPDY/3.1", "\r\n", "SPDY/3.1"},
		{"h2c, own/2, other", "\r\n", "own/2"},
	} {
		c := g.dial(t).send("POST / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: " + test.asked + "\r\n" + test.body + "early")
		resp, err := http.ReadResponse(c.r, nil)
		if err != nil || resp.StatusCode != 101 || resp.Header.Get("Upgrade") != test.want || resp.Header.Get("Connection") != "upgrade" {
			t.Errorf("%s: %v %v", test.asked, resp, err)
			continue
		}
		_ = resp.Body.Close()
		c.send("-late")
		if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Error(err)
		}
		if got := c.rest(); got != "early-late" {
			t.Errorf("%s: %q", test.asked, got)
		}
	}
	g.stop()
	if log := g.log.String(); strings.Count(log, `"status":101`) != 6 || !strings.Contains(log, `"bytes_in":20010,"bytes_out":10`) {
		t.Errorf("log: %s", log)
	}
}

func TestNoClientSwitchesToHTTPOrTLS(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, switching)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	for _, asked := range []string{"h2c", "H2C-14", "h2", "HTTP/2.0", "http/1.1, TLS/1.3", "TLS/1.0,h2c", ",", "a b"} {
		a, body, _ := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: " + asked + "\r\n\r\n").answer("GET")
		if a.StatusCode != 400 || body != "upgrade required" {
			t.Errorf("%s: %d %q", asked, a.StatusCode, body)
		}
	}
}

func TestAnEndpointMaySwitchOnlyToWhatWasAsked(t *testing.T) {
	t.Parallel()
	for _, to := range []string{"Upgrade: h2c\r\n", "Upgrade: tcp, h2c\r\n", "Upgrade: tcp\r\nUpgrade: tcp\r\n", ""} {
		up := startRecorder(t, always("HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\n"+to+"\r\n"))
		g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
		if a, _, _ := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n").answer("GET"); a.StatusCode != 502 {
			t.Errorf("%q: %d", to, a.StatusCode)
		}
	}
}

func TestARouteMayForbidToSwitch(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, switching)
	spec := toUpstream(up.addr)
	spec.Routes = nil
	for _, rule := range []string{"any", "websocket", "off"} {
		spec.Routes = append(spec.Routes, routetable.Route{Name: rule, Match: []routetable.Match{{PathPrefix: "/" + rule}}, Upstream: "up", Upgrade: rule})
	}
	g := startGateway(t, dataplane.Config{}, spec)
	for target, want := range map[string]int{
		"/any tcp": 101, "/any websocket": 101, "/websocket tcp": 403, "/websocket WebSocket": 101, "/off tcp": 403, "/off websocket": 403, "/off h2c": 400,
	} {
		path, asked, _ := strings.Cut(target, " ")
		resp, err := http.ReadResponse(g.dial(t).send("GET "+path+" HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: "+asked+"\r\n\r\n").r, nil)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: %d, want %d", target, resp.StatusCode, want)
		}
	}
}
