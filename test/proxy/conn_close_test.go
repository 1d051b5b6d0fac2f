package proxy_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/poll"
)

// slowLine is a connection over which perSecond bytes arrive, through buffers as small as they can be.
type slowLine struct {
	net.Conn
	perSecond int
	began     time.Time
	got       int
}

func (l *slowLine) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p[:min(len(p), 32<<10)])
	l.got += n
	time.Sleep(time.Until(l.began.Add(time.Duration(l.got) * time.Second / time.Duration(l.perSecond))))
	return n, err
}

func dialSlowLine(addr string, perSecond int) (*slowLine, error) {
	c, err := net.Dial("tcp", addr)
	if err == nil {
		err = c.(*net.TCPConn).SetReadBuffer(64 << 10)
	}
	return &slowLine{Conn: c, perSecond: perSecond, began: time.Now()}, err
}

// What a client has yet to receive is in the buffers of the kernel when the node has sent all.
func TestANodeThatStopsLetsClientsReceiveAll(t *testing.T) {
	t.Parallel()
	needs.Linux(t) // only Linux reports what a client has acknowledged
	const size = 2 << 20
	up := startRecorder(t, always(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, strings.Repeat("a", size))))
	certs, err := edgetls.New(edgetls.Options{Files: []edgetls.File{certificateFile(t, "a.test")}})
	if err != nil {
		t.Fatal(err)
	}
	for _, protocol := range bothProtocols() {
		for _, scheme := range []string{"http", "https"} {
			t.Run(protocol+" "+scheme, func(t *testing.T) {
				t.Parallel()
				g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
				if scheme == "https" {
					g = startSecureGateway(t, dataplane.Config{}, toUpstream(up.addr), certs.Config())
				}
				speaks := new(http.Protocols)
				speaks.SetHTTP1(protocol == "HTTP/1.1")
				speaks.SetHTTP2(protocol == "HTTP/2")
				speaks.SetUnencryptedHTTP2(protocol == "HTTP/2")
				transport := &http.Transport{
					Protocols: speaks, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // it signs itself
					DialContext: func(context.Context, string, string) (net.Conn, error) { return dialSlowLine(g.addr, size/3) },
				}
				defer transport.CloseIdleConnections()
				resp, err := (&http.Client{Transport: transport, Timeout: patience}).Get(scheme + "://a.test/")
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				go g.stop()
				if n, err := io.Copy(io.Discard, resp.Body); n != size || err != nil {
					t.Errorf("%d of %d bytes: %v", n, size, err)
				}
			})
		}
	}
}

func TestFramesOfRequestsAfterAGoAwayEndNoOthers(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	up := startRecorder(t, func(_ string, c net.Conn, _ *bufio.Reader) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nbeg")
		<-release
		_, err := io.WriteString(c, "in")
		return err == nil
	})
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	c := dialRawHTTP2(t, g.addr)
	if err := c.get(1, "/"); err != nil {
		t.Fatal(err)
	}
	c.until(patience, func(f http2.Frame) bool { return f.Header().Type == http2.FrameData })
	go g.stop()
	// It sends a second GOAWAY, with the last stream that it serves, though the client does not reply to its PING.
	c.until(patience, func(f http2.Frame) bool { g, ok := f.(*http2.GoAwayFrame); return ok && g.LastStreamID == 1 })
	c.open(3, "POST", "/")
	if err := errors.Join(c.WriteWindowUpdate(3, 1000), c.WriteData(3, false, []byte("a")), c.WriteRSTStream(3, http2.ErrCodeCancel), c.get(5, "/")); err != nil {
		t.Fatal(err)
	}
	if err := c.WritePing(false, [8]byte{}); err != nil || c.until(patience, func(f http2.Frame) bool { p, ok := f.(*http2.PingFrame); return ok && p.IsAck() }) == nil {
		t.Error("the connection has ended")
	}
	close(release)
	if last := c.until(patience, func(f http2.Frame) bool {
		return f.Header().Flags.Has(http2.FlagDataEndStream) && f.Header().StreamID == 1
	}); last == nil {
		t.Error("the response that had begun broke off")
	}
}

func TestAResponseThatDoesNotArriveIsLogged(t *testing.T) {
	t.Parallel()
	needs.Linux(t) // only Linux reports what a client has acknowledged

	for _, after := range []time.Duration{0, 1500 * time.Millisecond} { // an idle connection is parked after a second
		t.Run(fmt.Sprint("reset after ", after), func(t *testing.T) {
			t.Parallel()
			checkLossIsLogged(t, after)
		})
	}
}

func checkLossIsLogged(t *testing.T, resetAfter time.Duration) {
	t.Helper()
	const size = 512 << 10
	up := startRecorder(t, always(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, strings.Repeat("a", size))))
	g := startGateway(t, dataplane.Config{Requests: telemetry.NewRing(16, 1<<20)}, toUpstream(up.addr))
	line, err := dialSlowLine(g.addr, size)
	if err != nil {
		t.Fatal(err)
	}
	if _, err = io.WriteString(line, "GET /tail HTTP/1.1\r\nHost: a\r\nX-Request-Id: tail-1\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	poll.True(t, func() bool { return strings.Contains(g.log.String(), `"message":"request"`) })
	if log := g.log.String(); strings.Contains(log, "client_gone") {
		t.Fatalf("the node could not send all: %s", log)
	}
	time.Sleep(resetAfter)
	line.Close() // with unread data, so it resets the connection
	poll.True(t, func() bool { return strings.Contains(g.log.String(), `"message":"response lost"`) })
	if log := g.log.String(); strings.Count(log, `"request_id":"tail-1"`) != 2 || strings.Count(log, `"path":"/tail"`) != 2 {
		t.Errorf("the second line does not name the request: %s", log)
	}
}

func TestANodeThatStopsAcceptsClientsUntilTheLastRequestHasEnded(t *testing.T) {
	t.Parallel()
	held, release := context.WithCancel(t.Context())
	defer release()
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		if strings.HasPrefix(head, "GET /slow") {
			<-held.Done()
		}
		return okay(head, c, r)
	})
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	slow := g.dial(t).send("GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
	poll.True(t, func() bool { return g.Load().Inflight == 1 })
	stopped := make(chan struct{})
	go func() { g.stop(); close(stopped) }()
	for range 20 {
		for _, protocol := range bothProtocols() {
			if a, body := clientOf(t, protocol).ask("GET", "http://"+g.addr+"/", nil); a.StatusCode != 200 || body != "ok" {
				t.Fatalf("%s: %d %q", protocol, a.StatusCode, body)
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	release()
	if a, body, _ := slow.answer("GET"); a.StatusCode != 200 || body != "ok" || !a.Close {
		t.Errorf("the request from before: %+v %q", a, body)
	}
	slow.Close()
	<-stopped
	if c, err := net.Dial("tcp", g.addr); err == nil {
		c.Close()
		t.Error("it listens after its end")
	}
}

func TestWebSocketsAreToldThatANodeGoesAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		ended := make(chan string, 1)
		up := n.startRecorder(func(_ string, c net.Conn, r *bufio.Reader) bool {
			io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n\x81\x04")
			time.Sleep(100 * time.Millisecond) // the node stops within this frame
			io.WriteString(c, "text")
			reply, _ := io.ReadAll(io.LimitReader(r, 8))
			ended <- string(reply)
			return false
		})
		g := n.startGateway(dataplane.Config{}, toUpstream(up.addr))
		c := g.dial(t).send("GET /ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: k\r\n\r\n")
		if a, _, _ := c.answer("GET"); a.StatusCode != 101 {
			t.Fatal(a)
		}
		got := make([]byte, 10)
		_, err := io.ReadFull(c.r, got[:2]) // the frame has begun
		stopped := make(chan struct{})
		go func() { g.stop(); close(stopped) }()
		defer func() { c.Close(); <-stopped }() // time would stand still while the cleanup waits for the lock in stop
		if err == nil {
			_, err = io.ReadFull(c.r, got[2:])
		}
		if err != nil || string(got) != "\x81\x04text\x88\x02\x03\xe9" {
			t.Fatalf("%q, %v; want the text, and a Close frame with 1001", got, err)
		}
		const reply = "\x88\x82\x00\x00\x00\x00\x03\xe9"
		c.send(reply)
		if got := <-ended; got != reply {
			t.Errorf("the endpoint got %q", got)
		}
		if rest := c.rest(); rest != "" {
			t.Errorf("%q after the Close frame", rest)
		}
	})
}
