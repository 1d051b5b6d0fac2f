package proxy_test

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
)

// open opens a stream whose body is to follow.
func (c *rawHTTP2) open(stream uint32, method, path string, fields ...string) {
	c.t.Helper()
	c.head.Reset()
	c.field(append([]string{":method", method, ":scheme", "http", ":authority", "a.test", ":path", path}, fields...)...)
	if err := c.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: c.head.Bytes(), EndHeaders: true}); err != nil {
		c.t.Fatal(err)
	}
}

// A body that has ended, or is small and there, has a length. Many servers of HTTP/1.1
// refuse a GET with chunks, and a request whose body is known can be sent again.
func TestBodiesThatAreThereKeepTheirLength(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	c := dialRawHTTP2(t, g.addr)
	for i, test := range []struct{ method, body, want string }{
		{"GET", "", ""}, {"DELETE", "", ""}, {"POST", "", "0"}, {"POST", "some text", "9"}, {"PATCH", strings.Repeat("x", 8000), "8000"},
	} {
		id := uint32(2*i + 1)
		c.open(id, test.method, "/")
		var body bytes.Buffer // sent at once
		frames := http2.NewFramer(&body, nil)
		if len(test.body) > 0 { // and then the end, in a frame of its own
			_ = frames.WriteData(id, false, []byte(test.body))
		}
		_ = frames.WriteData(id, true, nil)
		_, _ = body.WriteTo(c.Conn)
		if c.until(patience, func(f http2.Frame) bool {
			return f.Header().StreamID == id && f.Header().Flags.Has(http2.FlagDataEndStream)
		}) == nil {
			t.Fatalf("%s: closed", test.method)
		}
		heads := up.seen()
		head := heads[len(heads)-1]
		length := ""
		if _, after, ok := strings.Cut(head, "Content-Length: "); ok {
			length, _, _ = strings.Cut(after, "\r\n")
		}
		if length != test.want || strings.Contains(head, "Transfer-Encoding") {
			t.Errorf("%s of %d bytes arrives as %q", test.method, len(test.body), head)
		}
	}
}

// Some clients sign the length, and some servers want to read it.
func TestALengthOfZeroArrivesIfTheClientSentIt(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	for _, method := range []string{"GET", "DELETE", "OPTIONS"} {
		for _, length := range []string{"", "Content-Length: 0\r\n"} {
			g.dial(t).send(method + " / HTTP/1.1\r\nHost: a.test\r\n" + length + "\r\n").answer(method)
			heads := up.seen()
			if head := heads[len(heads)-1]; strings.Contains(head, "Content-Length: 0\r\n") != (length != "") {
				t.Errorf("%s with %q arrives as %q", method, length, head)
			}
		}
	}
}

// On a route that buffers nothing, a body that has not begun holds up no request, whatever its length: the client may
// wait for the answer first.
func TestNoRequestWaitsForABodyThatHasNotBegun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		up := n.startRecorder(nil)
		g := n.startGateway(dataplane.Config{}, unbuffered(toUpstream(up.addr)))
		c := rawHTTP2Over(t, g.dial(t).Conn)
		go io.Copy(io.Discard, c.Conn) // a connection in memory has no buffer for the gateway's frames
		c.open(1, "POST", "/")
		c.open(3, "POST", "/", "content-length", "5")
		begun := time.Now()
		poll.True(t, func() bool { return len(up.seen()) == 2 })
		if took := time.Since(begun); took > time.Second {
			t.Errorf("the endpoint was asked after %v", took)
		}
	})
}
