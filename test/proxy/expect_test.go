package proxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// waiting is a body that counts what is read of it.
type waiting struct {
	io.Reader
	read atomic.Int64
}

func (w *waiting) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.read.Add(int64(n))
	return n, err
}

// expecting sends a body of size bytes that waits to be asked for. It returns how much was
// sent, and after how long it was asked for; 0 if it was not.
func expecting(t *testing.T, client httpClient, url string, size int) (a Answer, body string, sent int64, asked time.Duration) {
	t.Helper()
	if transport, ok := client.Transport.(*http.Transport); ok {
		transport.ExpectContinueTimeout = patience
	}
	begun := time.Now()
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { asked = time.Since(begun) }})
	w := &waiting{Reader: strings.NewReader(strings.Repeat("x", size))}
	req, err := http.NewRequestWithContext(ctx, "POST", url, w)
	if err != nil {
		t.Fatal(err)
	}
	req.ContentLength = int64(size)
	req.Header.Set("Expect", "100-continue")
	a, body = client.do(req)
	return a, body, w.read.Load(), asked
}

func TestTheEndpointDecidesWhetherABodyIsSent(t *testing.T) {
	for _, protocol := range bothProtocols() {
		for _, size := range []int{5, 100_000} {
			up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
				if strings.HasPrefix(head, "POST /no") {
					io.WriteString(c, "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Own\r\nContent-Length: 2\r\n\r\nno")
					return true
				}
				if strings.Contains(head, "Expect: 100-continue\r\n") {
					io.WriteString(c, "HTTP/1.1 100 Continue\r\n\r\n")
				}
				return okay(head, c, r)
			})
			g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
			a, body, sent, asked := expecting(t, clientOf(t, protocol), "http://"+g.addr+"/no", size)
			if a.StatusCode != 401 || a.Header.Get("Www-Authenticate") != "Own" || body != "no" || sent != 0 || asked != 0 {
				t.Errorf("%s, refused: %d %q, %d bytes sent, asked for after %v", protocol, a.StatusCode, body, sent, asked)
			}
			a, body, sent, asked = expecting(t, clientOf(t, protocol), "http://"+g.addr+"/yes", size)
			if a.StatusCode != 200 || body != "ok" || sent != int64(size) || asked == 0 {
				t.Errorf("%s, asked for: %d %q, %d bytes sent, asked for after %v", protocol, a.StatusCode, body, sent, asked)
			}
			if heads := up.seen(); len(heads) != 2 {
				t.Errorf("%s: the endpoint got %q", protocol, heads)
			}
		}
	}
}

func TestAnEndpointOfHTTP2DecidesWhetherABodyIsSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := n.startHTTP2Upstream(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/no" {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			time.Sleep(time.Millisecond)           // so that the time until the body is asked for is not 0
			size, _ := io.Copy(io.Discard, r.Body) // asks for it
			fmt.Fprint(w, size)
		})
		g := n.startGateway(dataplane.Config{}, spec)
		for _, protocol := range bothProtocols() {
			if a, _, sent, asked := expecting(t, n.connect(clientOf(t, protocol)), "http://"+g.addr+"/no", 100_000); a.StatusCode != 403 || sent != 0 || asked != 0 {
				t.Errorf("%s, refused: %d, %d bytes sent, asked for after %v", protocol, a.StatusCode, sent, asked)
			}
			if a, body, _, asked := expecting(t, n.connect(clientOf(t, protocol)), "http://"+g.addr+"/yes", 100_000); a.StatusCode != 200 || body != "100000" || asked == 0 || asked > 900*time.Millisecond {
				t.Errorf("%s, asked for: %d %q after %v", protocol, a.StatusCode, body, asked)
			}
		}
	})
}

// Nor does a client that was asked and sends nothing hold a connection to it.
func TestAnEndpointThatSaysNothingIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		open.Add(1)
		defer open.Add(-1)
		return okay(head, c, r)
	})
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	for _, protocol := range bothProtocols() {
		a, body, sent, asked := expecting(t, clientOf(t, protocol), "http://"+g.addr+"/", 100_000)
		if a.StatusCode != 200 || body != "ok" || sent != 100_000 || asked < 900*time.Millisecond {
			t.Errorf("%s: %d %q, %d bytes sent, asked for after %v", protocol, a.StatusCode, body, sent, asked)
		}
	}
	idle := g.dial(t).send("POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n")
	if a, _, _ := idle.answer("POST"); a.StatusCode != 100 {
		t.Fatalf("got %d, want 100", a.StatusCode)
	}
	poll.True(t, func() bool { return open.Load() == 0 })
	if a, body, _ := idle.send("hello").answer("POST"); a.StatusCode != 200 || body != "ok" {
		t.Errorf("late: %d %q", a.StatusCode, body)
	}
	heads := up.seen()
	if last := heads[len(heads)-1]; len(heads) != 4 || strings.Contains(last, "Expect") {
		t.Errorf("the endpoint got %d requests, the last %q", len(heads), last)
	}
}

func TestABodyThatComesUnaskedIsNotHeldUp(t *testing.T) {
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	g.dial(t).send("POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\nhello").answer("POST")
	poll.True(t, func() bool { return len(up.seen()) == 1 })
	if head := up.seen()[0]; strings.Contains(head, "Expect") {
		t.Errorf("the endpoint is asked for its word: %q", head)
	}
}

func TestARouteMayKeepExpectationsFromTheEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spec := toUpstream(nobodyListens)
		spec.Routes[0].RequestHeaders = &routetable.HeaderOps{Remove: []string{"expect"}}
		g := startVirtual(t, dataplane.Config{}, spec, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%s with the expectation %q", body, r.Header.Get("Expect"))
		})
		for _, protocol := range bothProtocols() {
			var asked bool
			begun := time.Now()
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { asked = true }})
			req, _ := http.NewRequestWithContext(ctx, "POST", "http://app/", strings.NewReader("hello"))
			req.Header.Set("Expect", "100-continue")
			client := g.client(protocol)
			client.Transport.(*http.Transport).ExpectContinueTimeout = patience
			a, body := httpClient{client, t}.do(req)
			if took := time.Since(begun); body != `hello with the expectation ""` || !asked || took > 0 {
				t.Errorf("%s: got %d %q after %v; the body was asked for: %v", protocol, a.StatusCode, body, took, asked)
			}
		}
	})
}

func TestARequestThatIsSentAgainAsksForItsBodyOnce(t *testing.T) {
	closed := make(chan struct{})
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		if strings.HasPrefix(head, "GET") {
			okay(head, c, r)
			c.Close() // while it is idle, without a word
			close(closed)
			return false
		}
		io.WriteString(c, "HTTP/1.1 100 Continue\r\n\r\n")
		return okay(head, c, r)
	})
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	g.dial(t).send(get).answer("GET")
	<-closed
	if a, body, _, _ := expecting(t, clientOf(t, "HTTP/1.1"), "http://"+g.addr+"/", 5); a.StatusCode != 200 || body != "ok" {
		t.Errorf("got %d %q", a.StatusCode, body)
	}
	if heads := up.seen(); len(heads) != 2 || strings.Count(heads[1], "Expect:") != 1 {
		t.Errorf("the endpoint got %q", heads)
	}
}
