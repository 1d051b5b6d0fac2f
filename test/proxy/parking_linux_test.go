package proxy_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/test/poll"
)

// Most of what an idle connection costs is the stack of its goroutine.
func TestConnectionsThatAreIdleForLongHaveNoGoroutine(t *testing.T) {
	up := startRecorder(t, nil)
	certs, err := edgetls.New(edgetls.Options{Files: []edgetls.File{certificateFile(t, "a.test")}})
	if err != nil {
		t.Fatal(err)
	}
	const each = 20
	full := dataplane.Config{MaxConns: each + 1} // the last one makes an idle one close
	var conns []*client
	gateways := []*gateway{startGateway(t, full, toUpstream(up.addr)), startSecureGateway(t, full, toUpstream(up.addr), certs.Config())}
	dial := map[*gateway]func() *client{
		gateways[0]: func() *client { return gateways[0].dial(t) },
		gateways[1]: func() *client {
			c := gateways[1].dial(t)
			c.Conn = tls.Client(c.Conn, &tls.Config{InsecureSkipVerify: true}) // it signs itself
			c.r = bufio.NewReader(c.Conn)
			return c
		},
	}
	ask := func(c *client) {
		t.Helper()
		if a, body, _ := c.send(get).answer("GET"); a.StatusCode != 200 || body != "ok" {
			t.Fatalf("%d %q", a.StatusCode, body)
		}
	}
	for _, g := range gateways {
		for range each {
			conns = append(conns, dial[g]())
		}
	}
	for range 2 { // also after they have been idle
		for _, c := range conns {
			ask(c)
		}
		stacks := make([]byte, 4<<20)
		poll.Until(t, "no goroutine is left", func() bool {
			return !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("(*clientConn).run("))
		})
	}
	for i, g := range gateways {
		ask(dial[g]())
		poll.Until(t, "an idle one makes room", func() bool { return g.Load().Clients == each })
		for _, c := range conns[i*each : i*each+each/2] {
			c.Close()
		}
		poll.Until(t, "those that their clients have closed are not counted", func() bool { return g.Load().Clients <= each/2+1 })
		g.stop()
		if n := g.Load().Clients; n != 0 {
			t.Errorf("%d connections are counted after the end", n)
		}
	}
}

// The node looks at a few hundred at a time, while others go.
func TestMoreThanAThousandIdleConnectionsExpire(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{IdleTimeout: 2 * time.Second}, toUpstream(startRecorder(t, nil).addr))
	var conns []*client
	for range 1300 {
		c := g.dial(t)
		if a, _, _ := c.send(get).answer("GET"); a.StatusCode != 200 {
			t.Fatal(a.StatusCode)
		}
		conns = append(conns, c)
	}
	by := time.Now().Add(30 * time.Second)
	for i, c := range conns {
		_ = c.SetReadDeadline(by)
		if _, err := c.r.ReadByte(); !errors.Is(err, io.EOF) {
			t.Fatalf("connection %d: got %v, want its end", i, err)
		}
	}
}
