package proxy_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/poll"
)

type reportingListener struct {
	*net.TCPListener
	accepted chan<- net.Conn
}

func (l reportingListener) Accept() (net.Conn, error) {
	c, err := l.TCPListener.Accept()
	if err == nil {
		l.accepted <- c
	}
	return c, err
}

// listenAndReport listens on loopback, and sends each connection that it accepts to the channel.
func listenAndReport(t *testing.T, accepted chan<- net.Conn) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return reportingListener{ln.(*net.TCPListener), accepted}
}

func isAcknowledged(c net.Conn) bool {
	unacked, _ := socket.Unacked(socket.Raw(c))
	return unacked == 0
}

// stopEarly stops a gateway whose DrainFinish is patience, and fails the test if the gateway uses all of that time.
func (g *gateway) stopEarly(t *testing.T) {
	t.Helper()
	began := time.Now()
	g.stop()
	if took := time.Since(began); took >= patience {
		t.Errorf("the gateway stopped after %v, want less than its DrainFinish", took)
	}
}

//test:long
func TestAnIdleLinkDoesNotDelayAStopDuringAPartition(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a silent peer; make test-long runs it")
	}
	t.Parallel()
	spec := inUS(startGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, okay).addr)).addr)
	spec.Upstreams[0].Protocol = "h2c" // the link then uses HTTP/2 too
	trust := newAuthority(t)
	accepted := make(chan net.Conn, 100)
	cfg := dataplane.Config{Node: "us-1", Region: "us", DrainFinish: patience}
	us := startLinkedOn(t, cfg, spec, trust, func() net.Listener { return listenAndReport(t, accepted) })
	eu := startLinkedWith(t, dataplane.Config{Node: "eu-1", Region: "eu", DrainFinish: patience}, spec, trust)
	eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
	if _, body, err := eu.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); body != "ok" {
		t.Fatalf("got %q and the error %v, want ok", body, err)
	}

	for range 2 { // one connection carries the requests, and the other carries the PINGs
		link := <-accepted
		poll.True(t, func() bool { return isAcknowledged(link) })
		dropPackets(t, link, true) // from now on, neither side gets an acknowledgement
	}
	eu.stopEarly(t)
	us.stopEarly(t)
	if log := us.log.String(); strings.Contains(log, "response lost") {
		t.Errorf("a response that has arrived is logged as lost: %s", log)
	}
}

//test:long
func TestAnUnacknowledgedReplyToAPingDoesNotDelayAStop(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a silent peer; make test-long runs it")
	}
	t.Parallel()
	accepted := make(chan net.Conn, 1)
	spec := toUpstream(startRecorder(t, okay).addr)
	g := startGatewayOn(t, listenAndReport(t, accepted), dataplane.Config{DrainFinish: patience}, spec, serverTLS(t))
	conn := g.dial(t).Conn
	secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	if _, err := io.WriteString(secure, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	frames := http2.NewFramer(secure, secure)
	if _, err := frames.ReadFrame(); err != nil {
		t.Fatal(err)
	}
	served := <-accepted
	poll.True(t, func() bool { return isAcknowledged(served) })

	dropPackets(t, conn, true)
	if err := errors.Join(frames.WriteSettings(), frames.WritePing(false, [8]byte{})); err != nil {
		t.Fatal(err)
	}
	poll.True(t, func() bool { return !isAcknowledged(served) })
	g.stopEarly(t)
}

//test:long
func TestAStopWaitsForASmallHTTP2ResponseThatIsNotAcknowledged(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the kernel's retransmissions; make test-long runs it")
	}
	t.Parallel()
	g := startTLSGateway(t, toUpstream(startRecorder(t, okay).addr))
	conn := g.dial(t).Conn
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		ForceAttemptHTTP2: true,
	}
	client := httpClient{&http.Client{Transport: transport, Timeout: patience}, t}
	client.ask("GET", "https://"+g.addr+"/first", nil)

	dropPackets(t, conn, true)
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		response, err := client.Get("https://" + g.addr + "/last")
		if err != nil {
			t.Errorf("the last request failed: %v", err)
			return
		}
		response.Body.Close()
	})
	g.awaitLog(t, `"path":"/last"`)
	stopped := make(chan struct{})
	running.Go(func() {
		g.stop()
		close(stopped)
	})
	select {
	case <-stopped:
		t.Error("the gateway stopped before its client had the response")
	case <-time.After(5 * time.Second): // a silent client that has all responses gets three seconds
	}
	dropPackets(t, conn, false)
}
