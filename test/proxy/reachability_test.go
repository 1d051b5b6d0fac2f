package proxy_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// hasLost tells the node eu-1 that it is alone, and that the nodes of a region have failed.
func (g *linked) hasLost(region string) {
	g.SetMesh(&dataplane.Mesh{
		View:        failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, nil),
		LostRegions: map[string]bool{region: true},
	})
}

func TestANodeDoesNotCheckEndpointsThatItCouldNotUse(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		failover  *routetable.Failover
		isChecked bool
	}{
		"through a gateway":     {nil, false},
		"in an unlisted region": {&routetable.Failover{Via: "direct", Regions: []string{"ap"}}, false},
		"directly":              {&routetable.Failover{Via: "direct"}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtualNet(t)
			rec := n.startRecorder(okay)
			spec := inUS(rec.addr)
			spec.Upstreams[0].Endpoints = append(spec.Upstreams[0].Endpoints, routetable.Endpoint{URL: "http://" + n.startRecorder(okay).addr, Region: "ap"})
			spec.Upstreams[0].Failover = c.failover
			spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/"}
			eu := n.startLinked("eu-1", "eu", spec)
			eu.hasLost("us")
			time.Sleep(10 * time.Second)
			if checks := len(rec.seen()); (checks > 0) != c.isChecked {
				t.Errorf("an endpoint that is reached %s got %d checks", name, checks)
			}
			if status := eu.Upstreams()[0]; c.failover == nil && status.State != "unhealthy" {
				t.Errorf("an endpoint behind lost gateways has the status %+v", status)
			}
		})
	}
}

func TestDirectRequestsAvoidARegionWhoseNodesHaveFailed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		us, ap := n.startRecorder(okay), n.startRecorder(okay)
		spec := inUS(us.addr)
		spec.Upstreams[0].Endpoints = append(spec.Upstreams[0].Endpoints, routetable.Endpoint{URL: "http://" + ap.addr, Region: "ap"})
		spec.Upstreams[0].Failover = &routetable.Failover{Via: "direct", Regions: []string{"us", "ap"}}
		eu := n.startLinked("eu-1", "eu", spec)
		for wantInAP, lost := range []string{"sa", "us"} {
			eu.hasLost(lost)
			time.Sleep(2 * time.Second)
			if _, _, err := eu.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); err != nil {
				t.Fatal(err)
			}
			if len(us.seen()) != 1 || len(ap.seen()) != wantInAP {
				t.Errorf("with %s lost, us has got %d requests and ap %d, want 1 and %d", lost, len(us.seen()), len(ap.seen()), wantInAP)
			}
		}
	})
}

func TestARequestTriesARegionWhoseNodesHaveFailedIfNoOtherEndpointIsLeft(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		us := n.startRecorder(okay)
		spec := inUS(us.addr)
		spec.Upstreams[0].Endpoints = append(spec.Upstreams[0].Endpoints, routetable.Endpoint{URL: "http://127.0.0.1:1", Region: "eu"})
		spec.Upstreams[0].Failover = &routetable.Failover{Via: "direct"}
		eu := n.startLinked("eu-1", "eu", spec)
		eu.hasLost("us")
		time.Sleep(2 * time.Second)
		if _, _, err := eu.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); err != nil {
			t.Fatal(err)
		}
		if got := len(us.seen()); got != 1 {
			t.Errorf("us has got %d requests, want 1", got)
		}
	})
}

func TestWatchingALinkSendsNoRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := inUS(n.startRecorder(okay).addr)
		eu := n.startLinked("eu-1", "eu", spec)
		us := n.startLinked("us-1", "us", spec)
		eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
		time.Sleep(10 * time.Minute)
		if load := us.Load(); load.Requests != 0 || load.Clients != 1 || strings.Contains(eu.log.String(), "cannot be reached") {
			t.Errorf("got %d requests and %d connections, want only one connection\n%s", load.Requests, load.Clients, eu.log)
		}
		us.stop()
		time.Sleep(5 * time.Second)
		if count := strings.Count(eu.log.String(), "gateway cannot be reached"); count != 1 {
			t.Errorf("the loss of the gateway was logged %d times:\n%s", count, eu.log)
		}
	})
}

func TestACheckOfALinkSendsNoRequestAndFindsAClosedPort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := inUS(n.startRecorder(okay).addr)
		eu := n.startLinked("eu-1", "eu", spec)
		us := n.startLinked("us-1", "us", spec)
		if err := eu.CheckLink(t.Context(), "us-1", us.link); err != nil {
			t.Errorf("the link of a running gateway does not open: %v", err)
		}
		time.Sleep(5 * time.Second)
		if load := us.Load(); load.Requests != 0 || load.Clients != 0 {
			t.Errorf("the check has left %d requests and %d connections", load.Requests, load.Clients)
		}
		us.stop()
		if eu.CheckLink(t.Context(), "us-1", us.link) == nil {
			t.Error("the link of a stopped gateway opens")
		}
	})
}
