package proxy_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// withBallast returns a configuration with a budget of 100 MiB, of which a request for /ballast holds 93 MiB
// while it waits for the endpoint.
func withBallast() dataplane.Config {
	ballast := feature.Feature{Name: "ballast", Build: func(*routetable.CompiledRoute) (feature.Filter, error) { return ballastFilter{}, nil }}
	return dataplane.Config{MemoryBudget: 100 << 20, Features: []feature.Feature{ballast}}
}

type ballastFilter struct{}

func (ballastFilter) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	if string(x.Path) == "/ballast" {
		go func() {
			time.Sleep(time.Millisecond)
			x.Memory.Add(93 << 20)
		}()
	}
	return nil, nil
}

// send sends text over a new connection, and returns when the gateway has dealt with it. It discards the response.
func (g *virtualGateway) send(text string) net.Conn {
	c := g.ln.connect()
	go io.Copy(io.Discard, c)
	io.WriteString(c, text)
	time.Sleep(10 * time.Millisecond)
	return c
}

func TestAStalledClientGivesWayBeforeASmallRequestIsRejected(t *testing.T) {
	t.Parallel()
	for _, protocol := range bothProtocols() {
		synctest.Test(t, func(t *testing.T) {
			g := startVirtual(t, withBallast(), toUpstream(nobodyListens), func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
			c := g.client(protocol)
			statusOf(t, c, "/")
			defer g.send("POST /ballast HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n").Close() // its body never comes
			began := time.Now()
			if status, took := statusOf(t, c, "/"), time.Since(began); status != 200 || took > 1500*time.Millisecond {
				t.Errorf("%s: got %d after %s, want 200 once the stalled client is gone", protocol, status, took)
			}
		})
	}
}

func TestANodeThatStaysFullRejectsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		defer close(end)
		g := startVirtual(t, withBallast(), toUpstream(nobodyListens), func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/ballast" {
				<-end
			}
		})
		c := g.client("HTTP/1.1")
		statusOf(t, c, "/")
		defer g.send("GET /ballast HTTP/1.1\r\nHost: a\r\n\r\n").Close()
		for _, want := range []time.Duration{3 * time.Second, 0} {
			began := time.Now()
			if status, took := statusOf(t, c, "/"), time.Since(began); status != 503 || took.Round(time.Second) != want {
				t.Errorf("got %d after %s, want 503 after %s", status, took, want)
			}
		}
	})
}

// The streams do not fit into the budget if they all begin at once.
func TestABurstOfHTTP2StreamsWaitsForRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startVirtual(t, dataplane.Config{MemoryBudget: 2 << 20}, toUpstream(nobodyListens), func(http.ResponseWriter, *http.Request) {
			time.Sleep(100 * time.Millisecond)
		})
		c := g.client("HTTP/2")
		statusOf(t, c, "/")
		var requests sync.WaitGroup
		for range 130 {
			requests.Go(func() {
				a, err := c.Get("http://app/")
				if err != nil {
					t.Error(err)
					return
				}
				a.Body.Close()
				if a.StatusCode != 200 {
					t.Errorf("got %d, want 200", a.StatusCode)
				}
			})
		}
		requests.Wait()
		c.CloseIdleConnections()
		time.Sleep(time.Minute)
		if used, _ := g.Memory(); used != 0 {
			t.Errorf("%d bytes are still in use", used)
		}
	})
}

func TestTheStreamsOfOneClientLeaveRoomForOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startVirtual(t, dataplane.Config{MemoryBudget: 2 << 20}, toUpstream(nobodyListens), func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/poll" {
				<-r.Context().Done()
			}
		})
		other := g.client("HTTP/1.1")
		statusOf(t, other, "/")
		conn := g.ln.connect()
		go io.Copy(io.Discard, conn)
		c := rawHTTP2Over(t, conn)
		for i := range uint32(500) {
			c.get(2*i+1, "/poll")
		}
		for second := range 10 { // both while the streams wait, and after they have stopped waiting
			if status := statusOf(t, other, "/"); status != 200 {
				t.Errorf("after %d s, another client got %d", second, status)
			}
			time.Sleep(time.Second)
		}
		other.CloseIdleConnections()
		conn.Close()
		time.Sleep(time.Minute)
		if used, _ := g.Memory(); used != 0 {
			t.Errorf("%d bytes are still in use", used)
		}
	})
}

// Requests that are admitted at a part of their cost would overfill the budget later, all at once.
func TestUploadsPayBeforeTheyWaitForAConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		spec := toUpstream(nobodyListens)
		spec.Upstreams[0].MaxConnections = 1
		end := make(chan struct{})
		defer close(end)
		g := startVirtual(t, dataplane.Config{MemoryBudget: 100 << 20}, spec, func(http.ResponseWriter, *http.Request) { <-end })
		const upload = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n"
		defer g.send(upload).Close()
		running, _ := g.Memory()
		defer g.send(upload).Close()
		if both, _ := g.Memory(); both-running != running {
			t.Errorf("a waiting upload counts for %d bytes, and a running upload for %d", both-running, running)
		}
	})
}

func TestAGRPCWebBodyThatDoesNotFitIsRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		spec := toUpstream(nobodyListens)
		spec.Upstreams[0].Protocol = "h2c"
		g := startVirtual(t, dataplane.Config{MemoryBudget: 2 << 20}, spec, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
		for size, want := range map[int]int{40_000: 200, 1 << 20: 503} {
			a, err := g.client("HTTP/2").Post("http://app/a.B/C", "application/grpc-web-text", strings.NewReader(strings.Repeat("A", size)))
			if err != nil {
				t.Fatal(err)
			}
			a.Body.Close()
			if a.StatusCode != want {
				t.Errorf("%d bytes: got %d, want %d", size, a.StatusCode, want)
			}
		}
	})
}

func TestAStalledDownloadPaysForTheBufferOfAnEndpointWithTLS(t *testing.T) {
	t.Parallel()
	up := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for err, piece := error(nil), make([]byte, 64<<10); err == nil; {
			_, err = w.Write(piece)
		}
	}))
	t.Cleanup(up.Close)
	spec := overProtocol("http1", up.URL)
	spec.Upstreams[0].TLS = &routetable.UpstreamTLS{InsecureSkipVerify: true}
	g := startGateway(t, dataplane.Config{MemoryBudget: 100 << 20}, spec)
	used := func() int64 {
		n, _ := g.Memory()
		return n
	}
	c := g.dialNarrow(t)
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	poll.Until(t, "the download counts for what it holds", func() bool { return used() >= 90<<10 })
	c.Close()
	poll.Until(t, "the download has given everything back", func() bool { return used() == 0 })
}
