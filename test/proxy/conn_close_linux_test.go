package proxy_test

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
)

const lastRequest = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"

// lastResponse returns a response that Linux acknowledges at once. It delays the acknowledgement of a tiny one.
func lastResponse() string {
	return "HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n" + strings.Repeat("last", 256)
}

// isResetBySending reports whether the gateway answers further input with a reset.
func (c *client) isResetBySending() bool {
	for range 3 {
		time.Sleep(20 * time.Millisecond)
		if _, err := io.WriteString(c.Conn, "\r\n"); err != nil {
			return true
		}
	}
	return false
}

func TestAClientThatAskedForTheCloseIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, always(lastResponse())).addr))
	for _, request := range []string{
		lastRequest,
		"GET / HTTP/1.0\r\nHost: a\r\n\r\n",
		"POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 0\r\n\r\n",
	} {
		// The gateway does wait if the test's next input overtakes it, so the test makes several attempts.
		poll.Until(t, "the socket is closed after "+request, func() bool {
			c := g.dial(t).send(request)
			if got := c.rest(); !strings.HasSuffix(got, "last") {
				t.Fatalf("%q got %q", request, got)
			}
			time.Sleep(200 * time.Millisecond) // longer than a batch of closes takes, and much shorter than lingering
			return c.isResetBySending()
		})
	}
}

func TestAClientThatSendsMoreAfterItsLastRequestIsNotReset(t *testing.T) {
	t.Parallel()
	for name, input := range map[string]struct{ first, later string }{
		"a pipelined request":          {lastRequest + lastRequest, ""},
		"input while the node waits":   {lastRequest, "\r\n"},
		"a body that is never awaited": {"POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: x\r\n\r\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			arrived := make(chan struct{}, 1)
			sent := make(chan struct{})
			up := startRecorder(t, func(_ string, c net.Conn, _ *bufio.Reader) bool {
				arrived <- struct{}{}
				<-sent
				_, err := io.WriteString(c, lastResponse())
				return err == nil
			})
			c := startGateway(t, dataplane.Config{}, toUpstream(up.addr)).dial(t).send(input.first)
			if input.later != "" {
				<-arrived
				c.send(input.later)
			}
			close(sent)
			if _, _, err := c.answer("GET"); err != nil {
				t.Fatal(err)
			}
			if c.isResetBySending() {
				t.Error("the connection was reset")
			}
		})
	}
}

func TestAClientMaySendEmptyLinesAfterItsLastBody(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, always(lastResponse())).addr))
	c := g.dial(t).send("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 2\r\n\r\nab")
	if got := c.rest(); !strings.HasSuffix(got, "last") {
		t.Fatalf("got %q", got)
	}
	if c.isResetBySending() {
		t.Error("the connection was reset")
	}
}

//test:long
func TestALostLastResponseIsSentAgainAlthoughMoreInputArrives(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, always(lastResponse())).addr))
	c := g.dial(t)
	dropPackets(t, c.Conn, true)
	c.send(lastRequest)
	poll.True(t, func() bool { return strings.Contains(g.log.String(), `"message":"request"`) })
	time.Sleep(20 * time.Millisecond) // the gateway logs the request just before it ends the connection
	c.send("\r\n")
	dropPackets(t, c.Conn, false)
	if got := c.rest(); !strings.HasSuffix(got, "last") {
		t.Errorf("got %q", got)
	}
}
