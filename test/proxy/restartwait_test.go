package proxy_test

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
)

const (
	restartWait = 8 * time.Second
	restarting  = "10.0.0.1"
)

// waitingFor returns a table whose upstream has retries.wait.
func waitingFor(addrs ...string) *routetable.Spec {
	spec := toUpstream(addrs...)
	spec.Upstreams[0].Retries = &routetable.Retries{Wait: new(routetable.Duration(restartWait))}
	return spec
}

func (g *gateway) beginPost(t *testing.T) *client {
	t.Helper()
	return g.dial(t).send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbody")
}

// expectAfter checks the status of a response, and that it arrives within a second after wait.
func (c *client) expectAfter(wait time.Duration, status int) {
	c.t.Helper()
	began := time.Now()
	resp, body, _ := c.answer("POST")
	if took := time.Since(began); resp.StatusCode != status || took < wait || took > wait+time.Second {
		c.t.Errorf("got %d after %v, want %d after %v: %s", resp.StatusCode, took, status, wait, body)
	}
}

func TestRequestsWaitForARestart(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*routetable.Spec){
		"with the defaults":   func(*routetable.Spec) {},
		"over HTTP/2":         func(s *routetable.Spec) { s.Upstreams[0].Protocol = "h2c" },
		"with route retries":  func(s *routetable.Spec) { s.Routes[0].Retries = &routetable.Retries{Attempts: 3} },
		"with a health check": func(s *routetable.Spec) { s.Upstreams[0].HealthCheck = &routetable.HealthCheck{} },
		"with a wrong health check": func(s *routetable.Spec) {
			s.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/", Expect: "never", Interval: routetable.Duration(time.Second)}
		},
		"beyond the timeouts": func(s *routetable.Spec) {
			s.Upstreams[0].Timeouts = &routetable.Timeouts{Request: new(routetable.Duration(time.Second))}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				spec := waitingFor(restarting + ":80")
				change(spec)
				g := n.startGateway(dataplane.Config{}, spec)
				var clients []*client
				for range 12 { // enough to open the circuit breaker
					clients = append(clients, g.beginPost(t))
					time.Sleep(restartWait / 16)
				}
				if state := g.OnDemand(); len(state) > 0 {
					t.Errorf("the upstream counts as started on demand: %+v", state)
				}
				n.startEndpoints(restarting)
				for _, c := range clients {
					c.expectAfter(0, 200)
				}
			})
		})
	}
}

func TestARequestGetsTheUsualErrorAfterItsWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		spec := waitingFor(restarting + ":80")
		spec.Routes[0].ErrorPages = []routetable.ErrorPage{{Upstream: spec.Upstreams[0].Name}} // its request must not wait too
		newVirtualNet(t).startGateway(dataplane.Config{}, spec).beginPost(t).expectAfter(restartWait, 502)
	})
}

func TestMaxPendingBoundsTheRequestsThatWaitForARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.network.SetPaths(func(_, _ string) meshtest.Path { return meshtest.Path{} })
		n.network.ShowHangUps()
		spec := waitingFor(restarting + ":80")
		spec.Upstreams[0].MaxPending = new(1)
		g := n.startGateway(dataplane.Config{}, spec)
		leaving := g.beginPost(t)
		time.Sleep(time.Second)
		g.beginPost(t).expectAfter(0, 503)
		leaving.Close()
		time.Sleep(3 * time.Second)
		next := g.beginPost(t)
		time.Sleep(time.Second)
		n.startEndpoints(restarting)
		next.expectAfter(0, 200)
	})
}

func TestARequestThatAnEndpointHasSeenDoesNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		var seen atomic.Int32
		busy := n.startRecorder(func(_ string, c net.Conn, _ *bufio.Reader) bool {
			seen.Add(1)
			_, _ = io.WriteString(c, "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n")
			return true
		})
		g := n.startGateway(dataplane.Config{}, waitingFor(busy.addr, restarting+":80"))
		began := time.Now()
		for range 4 { // either endpoint may be the first
			g.get(t, "/")
		}
		if took := time.Since(began); seen.Load() != 4 || took > time.Second {
			t.Errorf("4 requests reached the endpoint %d times in %v, want once each without a wait", seen.Load(), took)
		}
	})
}

func TestAnEditOfTheUpstreamReachesTheWaitingRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.startEndpoints("10.0.0.2")
		g := n.startGateway(dataplane.Config{}, waitingFor(restarting+":80"))
		for status, edited := range map[int]*routetable.Spec{200: waitingFor("10.0.0.2:80"), 502: toUpstream(restarting + ":80")} {
			g.publish(t, waitingFor(restarting+":80"))
			c := g.beginPost(t)
			time.Sleep(time.Second)
			g.publish(t, edited)
			c.expectAfter(0, status)
		}
	})
}

func TestARequestWaitsOnlyAtItsOwnNodeAndAfterFailover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, regions, running string
		wait                   time.Duration
		status                 int
	}{
		{name: "the other region serves", regions: "eu us", running: "10.0.0.2", status: 200},
		{name: "both regions are down", regions: "eu us", wait: restartWait, status: 502},
		{name: "no endpoint is reached directly", regions: "us us", status: 502},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				n.startEndpoints(strings.Fields(c.running)...)
				spec := waitingFor(restarting+":80", "10.0.0.2:80")
				for i, region := range strings.Fields(c.regions) {
					spec.Upstreams[0].Endpoints[i].Region = region
				}
				eu := n.startLinked("eu-1", "eu", spec)
				us := n.startLinked("us-1", "us", spec)
				eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
				eu.beginPost(t).expectAfter(c.wait, c.status)
			})
		})
	}
}
