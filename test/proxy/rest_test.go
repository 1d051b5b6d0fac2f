package proxy_test

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// expectAwake waits, and then checks which upstreams are awake.
func (g *gateway) expectAwake(t *testing.T, after time.Duration, want ...string) {
	t.Helper()
	time.Sleep(after)
	if got := g.AwakeUpstreams(); !slices.Equal(got, want) {
		t.Fatalf("the awake upstreams are %q, want %q", got, want)
	}
}

// tellOf makes a neighbour in eu the only other node of the mesh.
func (g *gateway) tellOf(neighbour failover.Peer, words uint64) {
	neighbour.ID = "n2"
	neighbour.Region = "eu"
	neighbour.Ready = true
	self := failover.Peer{ID: "n1", Region: "eu", Ready: true}
	g.SetMesh(&dataplane.Mesh{View: failover.NewView(self, []failover.Peer{neighbour}), Words: words})
}

// listenOn opens a further listener on the virtual network, and returns the gateway at its address.
func (g *gateway) listenOn(n *virtualNet, l *dataplane.Listener) *gateway {
	l.Listener = n.listenAnywhere()
	g.AddListener(l)
	at := *g
	at.addr = l.Listener.Addr().String()
	return &at
}

func TestAnUpstreamRestsUnlessItHasRequestsOrChecks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := toUpstream(n.startService("eu").addr)
		checked := spec.Upstreams[0]
		checked.Name = "checked"
		checked.HealthCheck = &routetable.HealthCheck{Path: "/healthz"}
		spec.Upstreams = append(spec.Upstreams, checked)
		g := n.startGateway(dataplane.Config{}, spec)
		g.expectAwake(t, 2*time.Second, "checked")
		g.beginPost(t).expectAfter(0, 200)
		g.expectAwake(t, 9*time.Second, "checked", "up")
		g.expectAwake(t, 4*time.Second, "checked")

		spec.Upstreams[0].HealthCheck = checked.HealthCheck
		g.publish(t, spec)
		g.expectAwake(t, time.Minute, "checked", "up")
	})
}

func TestTheFirstRateAfterARestLeavesOutTheRest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		g := n.startGateway(dataplane.Config{}, toUpstream(n.startService("eu").addr))
		g.expectAwake(t, time.Minute)
		c := g.dial(t)
		for range 100 {
			c.send(get).answer("GET")
		}
		time.Sleep(150 * time.Millisecond)
		if demand := g.Loads(0, 0)[0].Demand; demand < 80 {
			t.Errorf("the demand is %.1f requests/s after a burst of 100", demand)
		}
	})
}

func TestEveryKindOfRequestWakesAnUpstreamUntilItsFaultHasEnded(t *testing.T) {
	const down = restarting + ":80"
	for name, start := range map[string]func(*testing.T, *virtualNet) (g *gateway, upstream, request string){
		"of a client": func(_ *testing.T, n *virtualNet) (*gateway, string, string) {
			return n.startGateway(dataplane.Config{}, toUpstream(down)), "up", get
		},
		"for a mirror": func(_ *testing.T, n *virtualNet) (*gateway, string, string) {
			return n.startGateway(dataplane.Config{}, mirrored(n.startService("eu").addr, down, 100)), "shadow", get
		},
		"of another gateway": func(_ *testing.T, n *virtualNet) (*gateway, string, string) {
			g := n.startGateway(dataplane.Config{Link: func(string) *tls.Config { return nil }}, toUpstream(down))
			const request = "GET / HTTP/1.1\r\nHost: a\r\nx-meshgw-link: hop=1;node=us-1;region=us;upstream=up\r\n\r\n"
			return g.listenOn(n, &dataplane.Listener{Name: "mesh", Link: true}), "up", request
		},
		"of a TCP route": func(t *testing.T, n *virtualNet) (*gateway, string, string) {
			t.Helper()
			g := n.startGateway(dataplane.Config{}, oneTCPRoute(t, tcpURL(down), "", ""))
			return g.listenOn(n, &dataplane.Listener{Name: "db", TCP: true}), "up", ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				g, upstream, request := start(t, n)
				g.expectAwake(t, time.Minute)
				c := g.dial(t)
				if request != "" {
					c.send(request).answer("GET")
				}
				g.expectAwake(t, time.Minute, upstream)
				n.startEndpoints(restarting)
				g.expectAwake(t, time.Minute)
				if log := g.log.String(); !strings.Contains(log, "endpoint reached again") {
					t.Errorf("the log lacks the end of the fault:\n%s", log)
				}
			})
		})
	}
}

func TestAnOpenTunnelKeepsItsUpstreamAwake(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	for _, protocol := range []string{"tcp", "websocket"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				up := n.startRecorder(func(_ string, c net.Conn, r *bufio.Reader) bool {
					c.SetDeadline(time.Time{})
					io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade)
					io.Copy(io.Discard, r)
					return false
				})
				g := n.startGateway(dataplane.Config{}, toUpstream(up.addr))
				if protocol == "tcp" {
					g.publish(t, oneTCPRoute(t, tcpURL(up.addr), "", ""))
					g = g.listenOn(n, &dataplane.Listener{Name: "db", TCP: true})
				}
				g.expectAwake(t, time.Minute)
				c := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\n" + upgrade)
				response, err := http.ReadResponse(c.r, nil) // a client that reads nothing is dropped
				if err != nil {
					t.Fatal(err)
				}
				defer response.Body.Close()
				g.expectAwake(t, time.Minute, "up")
				c.Close()
				g.expectAwake(t, time.Minute)
			})
		})
	}
}

func TestARequestThatWaitsForARestartKeepsItsUpstreamAwake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := waitingFor(restarting + ":80")
		spec.Upstreams[0].Retries.Wait = new(routetable.Duration(time.Minute))
		g := n.startGateway(dataplane.Config{}, spec)
		g.expectAwake(t, time.Minute)
		c := g.beginPost(t)
		c.SetDeadline(time.Now().Add(time.Minute))
		g.expectAwake(t, 40*time.Second, "up")
		n.startEndpoints(restarting)
		c.expectAfter(0, 200)
		g.expectAwake(t, time.Minute)
	})
}

func TestARestingUpstreamFollowsTheBreakersOfItsNeighbours(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		up := n.startService("eu").addr
		g := n.startGateway(dataplane.Config{}, toUpstream(up))
		g.expectAwake(t, time.Minute)
		open := failover.Verdict{Upstream: "up", URL: "http://" + up, Open: true, Reason: failover.ConnectFailed.String()}
		g.tellOf(failover.Peer{Verdicts: failover.Verdicts{Region: "eu", Verdicts: []failover.Verdict{open}}}, 1)
		g.expectAwake(t, time.Second, "up")
		if state := g.Upstreams()[0].State; state != "unhealthy" {
			t.Errorf("the endpoint is %s, want unhealthy", state)
		}
		g.tellOf(failover.Peer{}, 2)
		g.expectAwake(t, time.Minute)
	})
}

func TestARestingUpstreamDoesNotOutvoteANeighbourWithRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		g := n.startGateway(dataplane.Config{}, inTwoRegions(n.startService("eu").addr, n.startService("us").addr))
		g.expectAwake(t, time.Minute)
		failing := failover.Load{Upstream: "up", Level: failover.Level{Basis: failover.BasisActive, Unhealthy: 50}}
		g.tellOf(failover.Peer{Loads: failover.Loads{Region: "eu", Loads: []failover.Load{failing}}}, 0)
		g.expectAwake(t, time.Second, "up")
		if level := g.Loads(0, 0)[0].Level; level.Basis != failover.BasisIdle {
			t.Errorf("the node publishes %+v, want it to say that it is idle", level)
		}
		g.tellOf(failover.Peer{}, 0)
		g.expectAwake(t, 2*time.Second)
		if level := g.Loads(0, 0)[0].Level; level.Basis != failover.BasisActive {
			t.Errorf("the node still publishes %+v", level)
		}
	})
}

func TestARestingUpstreamFollowsADrainAndStaysAwakeUntilItsRequestsHaveReturned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		g := n.startGateway(dataplane.Config{}, inTwoRegions(n.startService("eu").addr, n.startService("us").addr))
		sendSteadily(t, g, get)
		g.expectAwake(t, 2*time.Minute)
		g.Proxy().AvoidRegions(func(region, _ string) bool { return region == "eu" })
		g.expectAwake(t, time.Second, "up")
		g.Proxy().AvoidRegions(func(string, string) bool { return false })
		g.expectAwake(t, 50*time.Second, "up")
		sendSteadily(t, g, get)
		g.expectAwake(t, 40*time.Second, "up") // the region has its whole share, but returning requests still have a limit
		g.expectAwake(t, time.Minute)
	})
}

func TestTheStatusOfARestingUpstreamHasTheCurrentOrderOfRegions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := inTwoRegions(n.startService("eu").addr, n.startService("us").addr)
		ap := routetable.Endpoint{URL: "http://" + n.startService("ap").addr, Region: "ap"}
		spec.Upstreams[0].Endpoints = append(spec.Upstreams[0].Endpoints, ap)
		g := n.startGateway(dataplane.Config{}, spec)
		alone := failover.NewView(failover.Peer{ID: "n1", Region: "eu", Ready: true}, nil)
		for _, nearest := range []string{"us", "ap"} {
			g.SetMesh(&dataplane.Mesh{View: alone, RoundTrip: map[string]time.Duration{nearest: time.Millisecond}})
			g.expectAwake(t, time.Minute)
			if got := g.RegionSplits()[0].Regions[1].Region; got != nearest {
				t.Errorf("the first other region is %s, want %s", got, nearest)
			}
		}
	})
}
