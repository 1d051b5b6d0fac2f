package e2e

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/pki"
)

// echoServer greets each connection with a line, and then echoes. It counts its open connections.
type echoServer struct {
	addr       string
	open, peak atomic.Int32
}

func startEchoServer(t *testing.T) *echoServer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	s := &echoServer{addr: ln.Addr().String()}
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			s.peak.Store(max(s.peak.Load(), s.open.Add(1)))
			go func() {
				defer c.Close()
				defer s.open.Add(-1)
				fmt.Fprintln(c, "hello")
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return s
}

// greeted returns a connection to an echoServer that has sent its greeting.
func greeted(t *testing.T, addr string) (net.Conn, error) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(patience))
	if _, err = bufio.NewReader(c).ReadString('\n'); err != nil {
		c.Close()
	}
	return c, err
}

//test:http2
func TestALimitOfTwentyConnectionsHoldsOverThreeNodes(t *testing.T) {
	t.Parallel()
	w, db := newWorld(t), startEchoServer(t)
	at := []string{ownAddress(endpointPort), ownAddress(endpointPort), ownAddress(endpointPort)}
	// The nodes share a machine, so each has its own region in order to have its own listener.
	file := w.save("routes.yaml", fmt.Appendf(nil, `
listeners:
  - {name: a, address: %q, protocol: tcp, region: a}
  - {name: b, address: %q, protocol: tcp, region: b}
  - {name: c, address: %q, protocol: tcp, region: c}
limits: [{name: connections, concurrency: 20}]
upstreams: [{name: db, protocol: tcp, endpoints: ["tcp://%s"]}]
routes: [{name: db, listeners: [a, b, c], upstream: db, limits: [connections]}]`, at[0], at[1], at[2], db.addr))
	a := w.start("a", "--region", "a")
	allSee(t, a, w.start("b", "--region", "b", "--join", a.listen.Gossip), w.start("c", "--region", "c", "--join", a.listen.Gossip))
	w.run("meshgw", "routes", "apply", file, "--wait", "all", "--admin", a.listen.Admin)
	var open []net.Conn
	fill := func(addrs ...string) {
		t.Helper()
		eventually(t, "20 connections are open", func() error {
			for _, addr := range addrs {
				if c, err := greeted(t, addr); err == nil {
					open = append(open, c)
				}
			}
			if len(open) < 20 {
				return fmt.Errorf("%d are open", len(open))
			}
			return nil
		})
	}
	fill(at...)
	for i := range 30 {
		if _, err := greeted(t, at[i%3]); err == nil {
			t.Error("a connection over the limit was accepted")
		}
	}
	for _, c := range open {
		c.Close()
	}
	open = nil
	fill(at[2])
	if peak := db.peak.Load(); peak != 20 {
		t.Errorf("the server had up to %d connections, want 20", peak)
	}
}

func TestAHundredTableChangesCloseNoTCPConnection(t *testing.T) {
	t.Parallel()
	w, db, at := newWorld(t), startEchoServer(t), ownAddress(endpointPort)
	a := w.start("a")
	apply := func(version int) {
		t.Helper()
		w.run("meshgw", "routes", "apply", "--prune", "--admin", a.listen.Admin, w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: db, address: %q, protocol: tcp}]
limits: [{name: connections, concurrency: %[3]d}]
upstreams: [{name: db, protocol: tcp, endpoints: [{url: "tcp://%[2]s", weight: %[3]d}], health_check: {strict: true}}]
routes:
  - {name: db, listeners: [db], upstream: db, limits: [connections], timeouts: {idle: %[3]dm}}
  - {name: other-%[3]d, respond: {status: 200}}`, at, db.addr, 1000+version)))
	}
	var open []net.Conn
	for version := range 101 {
		apply(version)
		if version%10 == 0 {
			eventually(t, "a connection is accepted", func() error {
				c, err := greeted(t, at)
				if err == nil {
					open = append(open, c)
				}
				return err
			})
		}
	}
	for i, c := range open {
		_ = c.SetDeadline(time.Now().Add(patience))
		fmt.Fprintln(c, "ping")
		if got, err := bufio.NewReader(c).ReadString('\n'); got != "ping\n" {
			t.Errorf("connection %d: got %q, %v", i, got, err)
		}
	}
}

func TestCommandsSpeakOfConnectionsForATCPUpstream(t *testing.T) {
	t.Parallel()
	w, db, at := newWorld(t), startEchoServer(t), ownAddress(endpointPort)
	a := w.start("a", "--routes", w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: db, address: %q, protocol: tcp}]
upstreams: [{name: db, protocol: tcp, endpoints: ["tcp://%s"]}]
routes: [{name: db, listeners: [db], upstream: db}]`, at, db.addr)))
	says := func(command string, wants ...string) {
		t.Helper()
		eventually(t, command, func() error {
			out, _ := w.try("meshgw", append(strings.Fields(command), "--admin", a.listen.Admin)...)
			if slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(out, want) }) {
				return fmt.Errorf("want %q in:\n%s", wants, out)
			}
			return nil
		})
	}
	var c net.Conn
	eventually(t, "a connection is accepted", func() (err error) {
		c, err = greeted(t, at)
		return err
	})
	says("routes list", "TCP at db")
	if out, _ := w.try("meshgw", "endpoint", "drain", "tcp://"+db.addr, "--timeout", "1ms", "--admin", a.listen.Admin); !strings.Contains(out, "all connections to the upstream are closed") {
		t.Errorf("the drain does not warn that connections are closed:\n%s", out)
	}
	says("endpoint drain --timeout 1ms tcp://"+db.addr, "a has 1 open connection")
	c.Close()
	says("endpoint drain tcp://"+db.addr, "can be stopped: no node has a connection to it")
	if _, err := greeted(t, at); err == nil {
		t.Error("the drained endpoint got a connection")
	}
	says("doctor", "1 connection failed with")
}

func TestATCPListenerOffersItsALPNProtocols(t *testing.T) {
	t.Parallel()
	w, gateway := newWorld(t), ownAddress(endpointPort)
	identity := pki.NewCA(t, "ca").Issue("db.example.com", 2)
	w.start("a", "--routes", w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: db, address: %q, protocol: tcp, tls: {certificates: [{cert: %q, key: %q}], alpn: [postgresql]}}]
upstreams: [{name: db, protocol: tcp, endpoints: ["tcp://%s"]}]
routes: [{name: db, listeners: [db], upstream: db}]`, gateway, w.save("cert.pem", identity.CertPEM()), w.save("key.pem", identity.KeyPEM()), startEchoServer(t).addr)))
	for asked, want := range map[string]string{"h2 postgresql": "postgresql", "": "", "h2": "remote error: tls: no application protocol"} {
		eventually(t, "the handshake for "+asked+" ends as expected", func() error {
			var got string
			c, err := tls.Dial("tcp", gateway, &tls.Config{NextProtos: strings.Fields(asked), InsecureSkipVerify: true})
			if err != nil {
				got = err.Error()
			} else {
				got = c.ConnectionState().NegotiatedProtocol
				c.Close()
			}
			if got != want {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}
}
