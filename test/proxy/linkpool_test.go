package proxy_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestUpstreamsShareTheConnectionsToAGateway(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocolInVirtualTime(t, func(t *testing.T, n *virtualNet, protocol string) {
		t.Helper()
		const upstreams = 200
		service := n.startService("us")
		spec := new(routetable.Spec)
		for i := range upstreams {
			name := fmt.Sprint("u", i)
			endpoints := []routetable.Endpoint{{URL: "http://" + service.addr, Region: "us"}}
			u := routetable.Upstream{Name: name, Protocol: protocol, Endpoints: endpoints}
			r := routetable.Route{Name: name, Upstream: name, Match: []routetable.Match{{Path: "/" + name}}}
			spec.Upstreams = append(spec.Upstreams, u)
			spec.Routes = append(spec.Routes, r)
		}
		var dials atomic.Int64
		counting := func(ctx context.Context, network, address string) (net.Conn, error) {
			dials.Add(1)
			return n.dial(ctx, network, address)
		}
		us := n.startLinked("us-1", "us", spec)
		eu := startLinkedOn(t, dataplane.Config{Node: "eu-1", Region: "eu", Dial: counting}, spec, nil, n.listenAnywhere)
		eu.connect = n.dial
		eu.meets("eu-1", "eu", "us-1", "us", us.link)
		time.Sleep(2 * time.Second)

		ask := func() {
			c := eu.dial(t)
			for _, r := range spec.Routes {
				_, body, err := c.send("GET /" + r.Name + " HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET")
				if body != "us" {
					t.Fatalf("%s: got %q, %v", r.Name, body, err)
				}
			}
		}
		ask()
		spec.Upstreams = spec.Upstreams[1:] // the removal of one upstream must not close the connections of the others
		spec.Routes = spec.Routes[1:]
		eu.publish(t, spec)
		ask()
		if got := dials.Load(); got != 2 {
			t.Errorf("%d connections for %d upstreams, want one for requests and one for PINGs", got, upstreams)
		}
	})
}

// A distantConn gets its first data late, as over a long distance.
type distantConn struct {
	net.Conn
	delay sync.Once
}

func (c *distantConn) Read(b []byte) (int, error) {
	c.delay.Do(func() { time.Sleep(600 * time.Millisecond) })
	return c.Conn.Read(b)
}

func TestAProbeOfADistantGatewayGetsTheTimeThatSharedConnectionsHaveNeeded(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocolInVirtualTime(t, func(t *testing.T, n *virtualNet, protocol string) {
		t.Helper()
		service := n.startService("us")
		spec := inUS(service.addr)
		u := &spec.Upstreams[0]
		u.Protocol = protocol
		u.Timeouts = &routetable.Timeouts{Request: new(routetable.Duration(2 * time.Second))}
		us := n.startLinked("us-1", "us", spec)
		slow := n.slowDial(us.link, 600*time.Millisecond)
		distant := func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := slow(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &distantConn{Conn: c}, nil
		}
		eu := startLinkedOn(t, dataplane.Config{Node: "eu-1", Region: "eu", Dial: distant}, spec, nil, n.listenAnywhere)
		eu.connect = n.dial
		eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)

		service.hangs.Store(true)
		for range 10 {
			eu.dial(t).send(get)
		}
		time.Sleep(2500 * time.Millisecond)
		if !strings.Contains(eu.log.String(), "breaker opened") {
			t.Fatalf("ten timeouts have not opened the gateway's breaker:\n%s", eu.log)
		}
		service.hangs.Store(false)
		time.Sleep(time.Minute)
		if !strings.Contains(eu.log.String(), "breaker closed") {
			t.Errorf("no probe has closed the gateway's breaker within a minute:\n%s", eu.log)
		}
	})
}
