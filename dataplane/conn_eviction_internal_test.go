package dataplane

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

// acceptOne returns a new connection that nobody serves yet, and its client.
func acceptOne(t *testing.T, secure *tls.Config) (accepted *servedConn, client net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if client, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s := New(Config{}, zerolog.Nop(), prometheus.NewRegistry())
	accepted = &servedConn{clientConn: newClientConn(s, &Listener{TLS: secure}, conn)}
	accepted.awaitFirstRequest()
	accepted.prepareRead()
	return accepted, client
}

// comeLate runs a step of the node a minute after the client's input has arrived. The client must not look slow
// before the step, and its waiting time must not include that minute afterwards.
func comeLate(t *testing.T, c *servedConn, name string, step func() bool) {
	t.Helper()
	poll.Until(t, "the input has arrived", func() bool { return socket.HasUnread(socket.Raw(&c.tcp)) })
	began := time.Now()
	c.waitingSince.Store(moment(began.Add(-time.Minute)))
	if c.slowSince(began) != 0 {
		t.Errorf("the client looks slow before %s", name)
	}
	if !step() {
		t.Fatalf("%s has failed", name)
	}
	if since := c.slowSince(time.Now()); since != 0 && since < moment(began) {
		t.Errorf("after %s, the client is blamed for the node's delay", name)
	}
}

func TestAClientDoesNotLookSlowBecauseTheNodeReadsLate(t *testing.T) {
	t.Parallel()
	const request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	read := func(c *servedConn) func() bool {
		return func() bool {
			_, err := c.readFirstBytes()
			return err == nil
		}
	}
	t.Run("plain", func(t *testing.T) {
		t.Parallel()
		c, client := acceptOne(t, nil)
		_, _ = io.WriteString(client, request)
		comeLate(t, c, "the first read", read(c))
	})
	t.Run("TLS", func(t *testing.T) {
		t.Parallel()
		identity := pki.ForHosts(t, "a.test")
		c, below := acceptOne(t, &tls.Config{Certificates: []tls.Certificate{identity.Pair()}})
		client := tls.Client(below, &tls.Config{ServerName: "a.test", RootCAs: identity.Pool()})
		shaken := make(chan error, 1)
		go func() { shaken <- client.Handshake() }()
		comeLate(t, c, "the handshake", func() bool {
			_, ok := c.handshake()
			return ok && <-shaken == nil
		})
		_, _ = io.WriteString(client, request)
		comeLate(t, c, "the first read", read(c))
	})
}
