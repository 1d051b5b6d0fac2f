package proxy_test

import (
	"bufio"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// hangingUpstream answers its health check, and other requests unless it hangs or they
// ask for /slow: it takes those and stays silent until their connection is closed.
func hangingUpstream(t *testing.T) (rec *recorder, hangs *atomic.Bool) {
	t.Helper()
	hangs = &atomic.Bool{}
	return startRecorder(t, hanging(hangs)), hangs
}

func hanging(hangs *atomic.Bool) func(string, net.Conn, *bufio.Reader) bool {
	return func(head string, c net.Conn, r *bufio.Reader) bool {
		if (hangs.Load() && !strings.Contains(head, "/healthz")) || strings.Contains(head, "/slow") {
			_, _ = r.Peek(1)
			return false
		}
		return okay(head, c, r)
	}
}

// twoRegions is an upstream whose endpoints are in eu, the gateway's region, and in us.
func twoRegions(eu, us string) *routetable.Spec {
	spec := toUpstream(eu, us)
	u := &spec.Upstreams[0]
	u.Endpoints[0].Region, u.Endpoints[1].Region = "eu", "us"
	u.Failover = &routetable.Failover{Via: "direct"}
	u.HealthCheck = &routetable.HealthCheck{Path: "/healthz", Interval: routetable.Duration(time.Second)}
	u.CircuitBreaker = &routetable.CircuitBreaker{OpenFor: routetable.Duration(2 * time.Second)}
	return spec
}

// leaveAll sends a request from each of eight clients, which all leave after two seconds.
func leaveAll(t *testing.T, g *gateway, path string) {
	t.Helper()
	var all []*client
	for range 8 {
		all = append(all, g.dial(t).send("GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n"))
	}
	time.Sleep(2 * time.Second)
	for _, c := range all {
		_ = c.Conn.(*net.TCPConn).SetLinger(0)
		_ = c.Close()
	}
	poll.Until(t, "all have left", func() bool { return g.Load().Inflight == 0 })
}

func TestAServiceThatPassesItsCheckWhileClientsGiveUpIsOnlyReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		var hangs atomic.Bool
		g := n.startGateway(dataplane.Config{}, twoRegions(n.startRecorder(hanging(&hangs)).addr, n.startRecorder(nil).addr))
		g.awaitHealthy(t)
		c := g.dial(t)
		for range 10 {
			c.send(get).answer("GET")
		}
		hangs.Store(true)
		impatient := n.connect(overHTTP2(t))
		impatient.Timeout = 2 * time.Second
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				if resp, err := impatient.Get("http://" + g.addr); err == nil {
					resp.Body.Close()
					t.Errorf("got the status %d, want no response", resp.StatusCode)
				}
			})
		}
		clients.Wait()
		poll.Until(t, "all have left", func() bool { return g.Load().Inflight == 0 })
		if state, said := g.Upstreams()[0].State, g.Unanswered(); state != "closed" || len(said) != 1 || said[0].Clients != 8 {
			t.Errorf("the endpoint is %s, and reported as %+v", state, said)
		}
	})
}

// A client of HTTP/1.1 gives up by closing its socket, so this test runs in real time.
func TestClientsThatCloseTheirConnectionsAreReportedAsUnanswered(t *testing.T) {
	t.Parallel()
	up, hangs := hangingUpstream(t)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	// A request counts only if it took far longer than the earlier requests, and the process did not pause meanwhile.
	poll.Until(t, "the endpoint is reported", func() bool {
		hangs.Store(false)
		c := g.dial(t)
		for range 10 {
			c.send(get).answer("GET")
		}
		hangs.Store(true)
		leaveAll(t, g, "/")
		return len(g.Unanswered()) == 1
	})
	if state := g.Upstreams()[0].State; state != "closed" {
		t.Errorf("the endpoint is %s", state)
	}
}

func TestAServiceThatTimesOutFailsOverAndIsTestedByARequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		var hangs atomic.Bool
		eu := n.startRecorder(hanging(&hangs))
		spec := twoRegions(eu.addr, n.startRecorder(nil).addr)
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(300 * time.Millisecond))}
		spec.Upstreams[0].Retries = &routetable.Retries{On: []string{"stalled"}}
		g := n.startGateway(dataplane.Config{}, spec)
		g.awaitHealthy(t)
		c := g.dial(t)
		askUntil := func(state string) {
			poll.Until(t, "the endpoint is "+state, func() bool {
				if resp, _, err := c.send(get).answer("GET"); err != nil || resp.StatusCode != 200 {
					t.Fatalf("%v, status %d", err, resp.StatusCode)
				}
				return g.Upstreams()[0].State == state
			})
		}
		hangs.Store(true)
		askUntil("open")
		hangs.Store(false)
		before := eu.count("GET / ")
		askUntil("closed")
		if eu.count("GET / ") == before {
			t.Error("the breaker has closed without a request")
		}
	})
}

func TestImpatientClientsLeaveAGoodEndpointInUse(t *testing.T) {
	t.Parallel()
	eu, _ := hangingUpstream(t)
	us := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, twoRegions(eu.addr, us.addr))
	g.awaitHealthy(t)
	c := g.dial(t)
	for range 10 {
		c.send(get).answer("GET")
	}
	var leaving atomic.Bool
	var others sync.WaitGroup
	leaving.Store(true)
	others.Go(func() {
		for leaving.Load() {
			if resp, _, err := c.send(get).answer("GET"); err != nil || resp.StatusCode != 200 {
				t.Errorf("%v, status %d", err, resp.StatusCode)
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	leaveAll(t, g, "/slow")
	leaving.Store(false)
	others.Wait()
	if state := g.Upstreams()[0].State; state != "closed" || len(g.Unanswered()) > 0 {
		t.Errorf("the endpoint is %s, %v", state, g.Unanswered())
	}
}
