package dataplane_test

import (
	"context"
	"fmt"
	"net"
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
