package proxy_test

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/meshgw/meshgw/dataplane"
)

// tellTrailers serves a connection of HTTP/2. It answers 201 to a request with trailers, and 200 to others.
func tellTrailers(c net.Conn) {
	defer c.Close()
	f := http2.NewFramer(c, c)
	if _, err := io.ReadFull(c, make([]byte, len(http2.ClientPreface))); err != nil || f.WriteSettings() != nil {
		return
	}
	for heads := map[uint32]int{}; ; {
		frame, err := f.ReadFrame()
		if err != nil {
			return
		}
		id := frame.Header().StreamID
		if frame.Header().Type == http2.FrameHeaders {
			heads[id]++
		}
		if id == 0 || !frame.Header().Flags.Has(http2.FlagDataEndStream) { // the same bit for both types
			continue
		}
		var head bytes.Buffer
		status := map[bool]string{false: "200", true: "201"}[heads[id] > 1]
		_ = hpack.NewEncoder(&head).WriteField(hpack.HeaderField{Name: ":status", Value: status})
		if f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: head.Bytes(), EndHeaders: true, EndStream: true}) != nil {
			return
		}
	}
}

func TestNoRequestGetsTheTrailersOfAnother(t *testing.T) {
	g := startGateway(t, dataplane.Config{}, overProtocol("h2c", "http://"+accepting(t, tellTrailers)))
	c := g.dial(t)
	if a, _, _ := c.send("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nX-Sum: 1\r\n\r\n").answer("POST"); a.StatusCode != 201 {
		t.Fatalf("the trailers did not arrive: %d", a.StatusCode)
	}
	if a, _, _ := c.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 20000\r\n\r\n" + strings.Repeat("x", 20_000)).answer("POST"); a.StatusCode != 200 {
		t.Errorf("the next request, which has none, got %d", a.StatusCode)
	}
}
