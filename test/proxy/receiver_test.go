package proxy_test

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
	"github.com/meshgw/meshgw/test/pki"
)

// throughGateways returns a node in eu whose endpoint refuses connections, and a gateway for each of the other regions of
// the spec.
func (n *virtualNet) throughGateways(spec *routetable.Spec) (eu *linked, others []*linked) {
	u := &spec.Upstreams[0]
	u.Failover = &routetable.Failover{}
	mesh := &dataplane.Mesh{Links: map[string]string{}}
	var peers []failover.Peer
	for _, e := range u.Endpoints[1:] {
		u.Failover.Regions = append(u.Failover.Regions, e.Region)
	}
	for _, region := range u.Failover.Regions {
		name := region + "-1"
		g := n.startLinked(name, region, spec)
		others = append(others, g)
		mesh.Links[name] = g.link
		loads := failover.Loads{Incarnation: 1, Region: region, Loads: []failover.Load{{Upstream: u.Name, Headroom: 1000}}}
		peers = append(peers, failover.Peer{ID: name, Region: region, Incarnation: 1, Weight: 100, Ready: true, Loads: loads})
	}
	eu = n.startLinked("eu-1", "eu", spec)
	mesh.View = failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, peers)
	eu.SetMesh(mesh)
	time.Sleep(2 * time.Second)
	return eu, others
}

// streamedPost returns a request whose body is too large to be buffered.
func streamedPost() string {
	return "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 30000\r\n\r\n" + strings.Repeat("x", 30000)
}

func TestMovedRequestsAreLimitedThroughAGateway(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]string{"the gateway decides": get, "a streamed body": streamedPost()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				eu, _ := n.throughGateways(withoutEU(n.startSmallService("us").addr))
				got := eu.flood(t, request)
				got.expectLimited(t, "us", "overloaded")
				if counted := eu.tally(t, "meshgw_region_full_total", "us"); counted != float64(got.by["overloaded"]) {
					t.Errorf("%v refusals are counted for %v", counted, got.by)
				}
				if !eu.RegionSplits()[0].Regions[1].Full {
					t.Error("us does not count as full")
				}
				time.Sleep(time.Minute)
			})
		})
	}
}

func TestARefusalAtAGatewayUsesNoRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := withoutEU(n.startSmallService("us").addr)
		u := &spec.Upstreams[0]
		u.Endpoints = append(u.Endpoints, routetable.Endpoint{URL: "http://" + n.startService("sa").addr, Region: "sa"})
		u.Retries = &routetable.Retries{Attempts: 1}
		eu, _ := n.throughGateways(spec)
		eu.flood(t, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx").expectLimited(t, "us", "sa")
	})
}

func TestStreamedBodiesAvoidAFullRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := withoutEU(n.startSmallService("us").addr)
		u := &spec.Upstreams[0]
		u.Endpoints = append(u.Endpoints, routetable.Endpoint{URL: "http://" + n.startService("sa").addr, Region: "sa"})
		eu, _ := n.throughGateways(spec)
		if got := eu.flood(t, streamedPost()).by; got["us"] == 0 || got["us"]+got["sa"] < 390 {
			t.Errorf("got %v, want sa to serve nearly all requests that us has no room for", got)
		}
		time.Sleep(time.Minute)
	})
}

func TestAGatewayRefusesMovedRequestsAndNoneOfItsOwn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu, others := n.throughGateways(withoutEU(n.startSmallService("us").addr))
		var own sync.WaitGroup
		for i := range 200 {
			own.Go(func() {
				time.Sleep(time.Duration(i) * time.Second / 10)
				c := others[0].dial(t)
				began := time.Now()
				if resp, _, err := c.send(get).answer("GET"); err != nil || resp.StatusCode != 200 || time.Since(began) > 3*time.Second {
					t.Errorf("own request %d has failed or taken too long: %v after %v", i, err, time.Since(began))
				}
			})
		}
		time.Sleep(8 * time.Second)
		if got := eu.flood(t, get).by; got["us"] < 40 || got["us"]+got["overloaded"] != 400 {
			t.Errorf("got %v, want a good part of the 100 requests that us has room for, and the rest refused", got)
		}
		own.Wait()
	})
}

// serveWithOneWorker runs a server whose only worker stays with a connection until it is closed.
func serveWithOneWorker(ln net.Listener) {
	for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
		r := bufio.NewReader(c)
		for _, err := readHead(r); err == nil; _, err = readHead(r) {
			time.Sleep(100 * time.Millisecond)
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
		}
		c.Close()
	}
}

func TestThePoolGivesWayToANewConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.network.SetPaths(func(_, _ string) meshtest.Path { return meshtest.Path{} })
		ln := n.listenAnywhere()
		defer ln.Close()
		go serveWithOneWorker(ln)
		g := n.startGateway(dataplane.Config{}, toUpstream(ln.Addr().String()))
		g.get(t, "/")
		began := time.Now()
		for _, c := range []*client{g.dial(t).send(get), g.dial(t).send(get), g.dial(t).send(get)} {
			if resp, _, err := c.answer("GET"); err != nil || resp.StatusCode != 200 || time.Since(began) > time.Second {
				t.Errorf("a request has failed or starved: %v after %v", err, time.Since(began))
			}
		}
	})
}

// The only worker also does the handshakes.
func TestThePoolGivesWayToATLSHandshake(t *testing.T) {
	t.Parallel()
	secure := &tls.Config{Certificates: []tls.Certificate{pki.SelfSigned(t, &x509.Certificate{}).Pair()}}
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.network.SetPaths(func(_, _ string) meshtest.Path { return meshtest.Path{} })
		ln := tls.NewListener(n.listenAnywhere(), secure)
		defer ln.Close()
		go serveWithOneWorker(ln)
		spec := toUpstream()
		spec.Upstreams[0].Endpoints = []routetable.Endpoint{{URL: "https://" + ln.Addr().String()}}
		spec.Upstreams[0].TLS = &routetable.UpstreamTLS{InsecureSkipVerify: true}
		g := n.startGateway(dataplane.Config{}, spec)
		g.get(t, "/")
		began := time.Now()
		for _, c := range []*client{g.dial(t).send(get), g.dial(t).send(get)} {
			if resp, _, err := c.answer("GET"); err != nil || resp.StatusCode != 200 || time.Since(began) > time.Second {
				t.Errorf("a request has failed or starved: %v after %v", err, time.Since(began))
			}
		}
	})
}

func TestASlowServiceKeepsItsConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		var conns sync.Map
		var count atomic.Int64
		service := n.startRecorder(func(_ string, c net.Conn, _ *bufio.Reader) bool {
			if _, isKnown := conns.LoadOrStore(c, true); !isKnown {
				count.Add(1)
			}
			time.Sleep(5 * time.Second)
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			return true
		})
		g := n.startGateway(dataplane.Config{}, toUpstream(service.addr))
		var clients sync.WaitGroup
		for range 10 {
			c := g.dial(t)
			clients.Go(func() {
				for range 20 {
					if _, _, err := c.send(get).answer("GET"); err != nil {
						t.Error(err)
					}
				}
			})
			time.Sleep(700 * time.Millisecond)
		}
		clients.Wait()
		if got := count.Load(); got > 30 {
			t.Errorf("200 long polls of 10 clients have used %d connections", got)
		}
	})
}

func TestARequestThatItsSenderHasBrokenOffReachesNoEndpoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.network.SetPaths(func(_, _ string) meshtest.Path { return meshtest.Path{} })
		n.network.ShowHangUps()
		service := n.startSmallService("us")
		spec := inUS(service.addr)
		spec.Upstreams[0].MaxConnections = 1
		us := n.startLinked("us-1", "us", spec)
		first := us.dial(t).send(get)
		time.Sleep(10 * time.Millisecond)
		for _, rest := range []string{"\r\n", "Transfer-Encoding: chunked\r\n\r\n"} {
			c, err := n.dial(t.Context(), "tcp", us.link)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: a\r\nx-meshgw-link: hop=1;node=eu-1;region=eu;upstream=up\r\n%s", rest)
			c.Close()
		}
		if _, _, err := first.answer("GET"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if got := service.requests.Load(); got != 1 {
			t.Errorf("the service has got %d requests, want only the first", got)
		}
	})
}

func TestWaitingRequestsFollowTheirUpstreamToItsNewName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		g := n.startGateway(dataplane.Config{}, waitingFor(restarting+":80"))
		c := g.beginPost(t)
		for _, name := range []string{"cart", "basket"} {
			time.Sleep(time.Second)
			spec := waitingFor(restarting + ":80")
			spec.Upstreams[0].Name = name
			spec.Routes[0].Name = name
			spec.Routes[0].Upstream = name
			g.publish(t, spec)
		}
		time.Sleep(time.Second)
		n.startEndpoints(restarting)
		c.expectAfter(0, 200)
	})
}
