package proxy_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/poll"
)

func TestAStoppingNodeServesAClientThatHasConnectedButNotSent(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	// A stopping node waits only half a second for the request, so an attempt of a starved test does not count.
	poll.Until(t, "the client has sent in time", func() bool {
		g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
		g.dial(t).send(lastRequest).rest() // the node has begun to serve
		began := time.Now()
		c := g.dial(t)
		go g.stop()
		time.Sleep(200 * time.Millisecond)
		_, _ = io.WriteString(c, lastRequest)
		got := c.rest()
		isServed := strings.HasPrefix(got, "HTTP/1.1 200")
		if !isServed && time.Since(began) < 400*time.Millisecond {
			t.Fatalf("got %q", got)
		}
		c.Close()
		return isServed
	})
}

func TestFinishedConnectionsMakeRoomForNewConnections(t *testing.T) {
	t.Parallel()
	const header = "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n"
	balancers := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	up := startRecorder(t, nil)
	for name, test := range map[string]struct {
		cfg    dataplane.Config
		header string
	}{
		"of the node":                   {cfg: dataplane.Config{MaxConns: 8}},
		"of a client":                   {cfg: dataplane.Config{MaxConnsPerIP: 8}},
		"of a client behind a balancer": {dataplane.Config{MaxConnsPerIP: 8, ProxyProtocol: balancers}, header},
	} {
		g := startGateway(t, test.cfg, toUpstream(up.addr))
		for i := range 40 {
			c := g.dial(t).send(test.header + lastRequest)
			if got := c.rest(); !strings.HasPrefix(got, "HTTP/1.1 200") {
				t.Fatalf("the limit %s: connection %d got %q", name, i, got)
			}
			c.Close()
		}
	}
}

func TestOnlyListenersForPlainHTTPWaitForTheClientToSpeak(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, nil).addr))
	add := func(ln *dataplane.Listener) (isDeferring bool) {
		var err error
		if ln.Listener, err = socket.Listen("127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		g.AddListener(ln)
		raw, err := ln.Listener.(syscall.Conn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		raw.Control(func(fd uintptr) {
			seconds, _ := syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_DEFER_ACCEPT)
			isDeferring = seconds > 0
		})
		return isDeferring
	}
	web := &dataplane.Listener{Name: "web"}
	if !add(web) || add(&dataplane.Listener{Name: "db", TCP: true}) {
		t.Error("want a deferring listener for HTTP, and an ordinary listener for TCP routes")
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + web.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	g.RemoveListener(web)
	poll.Until(t, "the removed listener refuses connections", func() bool {
		c, err := net.Dial("tcp", web.Addr().String())
		if err == nil {
			c.Close()
		}
		return err != nil
	})
}

func TestConnectionsThatTheClientHasResetMakeRoomAtOnce(t *testing.T) {
	t.Parallel()
	const header = "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n"
	up := startRecorder(t, func(_ string, _ net.Conn, r *bufio.Reader) bool {
		_, _ = r.Peek(1) // never responds
		return false
	})
	for prefix, cfg := range map[string]dataplane.Config{
		"":     {MaxConnsPerIP: 2},
		header: {MaxConnsPerIP: 2, ProxyProtocol: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}},
	} {
		g := startGateway(t, cfg, toUpstream(up.addr))
		refused := func() float64 { return g.tally(t, "meshgw_connections_closed_total", "per_client") }
		open := func() *client {
			before := g.Load().Requests
			c := g.dial(t).send(prefix + get)
			poll.Until(t, "the node has the request", func() bool { return g.Load().Requests > before || refused() > 0 })
			return c
		}
		reset := func(c *client) {
			c.Conn.(*net.TCPConn).SetLinger(0)
			c.Close()
		}
		kept := open()
		for range 10 {
			reset(open())
		}
		last := open()
		if refused() != 0 {
			t.Errorf("%q: %v connections were refused", prefix, refused())
		}
		g.dial(t).send(prefix + get)
		poll.Until(t, "a third open connection is refused", func() bool { return refused() > 0 })
		reset(kept)
		reset(last)
	}
}
