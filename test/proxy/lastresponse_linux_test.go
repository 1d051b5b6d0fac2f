package proxy_test

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket"
)

func TestTheLastResponseArrivesWhateverFollowsTheRequest(t *testing.T) {
	t.Parallel()
	const get = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	for _, size := range []int{0, 8 << 10, 8<<10 + 1} {
		body := strings.Repeat("a", size)
		up := startRecorder(t, always(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, body)))
		g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
		for _, test := range []struct{ name, request, later string }{
			{"nothing", get, ""},
			{"pipelined requests", get + get, get},
			{"an empty line", "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 2\r\n\r\nhi", "\r\n"},
			{"HTTP/1.0", "GET / HTTP/1.0\r\n\r\n", "\r\n"},
		} {
			c := g.dial(t).send(test.request)
			if _, err := c.r.Peek(1); err != nil {
				t.Fatalf("%s, %d bytes: %v", test.name, size, err)
			}
			answer, got, err := c.send(test.later).answer("GET")
			if err != nil || answer.StatusCode != 200 || got != body || c.rest() != "" {
				t.Errorf("%s: status %d with %d of %d bytes: %v", test.name, answer.StatusCode, len(got), size, err)
			}
			c.Close()
		}
	}
}

func TestASmallLastResponseCarriesTheEndOfTheConnection(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, okay).addr))
	// The kernel sends the response alone if the process gets no CPU for 200 ms, so one connection is enough.
	for range 10 {
		c := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
		if got := c.rest(); !strings.HasPrefix(got, "HTTP/1.1 200") {
			t.Fatalf("response: %q", got)
		}
		var info *unix.TCPInfo
		var err error
		if controlErr := socket.Raw(c.Conn).Control(func(fd uintptr) {
			info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		}); controlErr != nil || err != nil {
			t.Fatal(controlErr, err)
		}
		c.Close()
		if info.Segs_in <= 3 { // the handshake, the acknowledgement of the request, and the response
			return
		}
	}
	t.Error("the end of each connection took a packet of its own")
}
