package proxy_test

import (
	"bufio"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// withUpstreamName gives the only upstream of a spec another name.
func withUpstreamName(name string, spec *routetable.Spec) *routetable.Spec {
	spec.Upstreams[0].Name = name
	spec.Routes[0].Upstream = name
	return spec
}

func TestAForwardedRequestReachesOnlyTheEndpointsForWhichItWasAdmitted(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"up", "guarded"} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtualNet(t)
			open, guarded := n.startRecorder(okay), n.startRecorder(okay)
			eu, us := n.startLinked("eu-1", "eu", inUS(open.addr)), n.startLinked("us-1", "us", inUS(open.addr))
			eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
			us.publish(t, withUpstreamName(name, inUS(guarded.addr)))
			if status, body := eu.get(t, "/"); status != 200 {
				t.Errorf("just after the edit to %s, got %d %s", name, status, body)
			}
			time.Sleep(11 * time.Second)
			if status, _ := eu.get(t, "/"); status != 503 {
				t.Errorf("long after the edit to %s, got %d, want 503", name, status)
			}
			if seen := guarded.seen(); len(seen) > 0 {
				t.Errorf("the new endpoint of %s got %q", name, seen)
			}
		})
	}
}

// The sender names only the upstream, as it does if it knows no endpoints in this region.
func TestAForwardedTCPConnectionReachesNoHTTPUpstream(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		web := n.startRecorder(okay)
		us := n.startLinked("us-1", "us", inUS(web.addr))
		c, err := n.dial(t.Context(), "tcp", us.link)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		header := link.Header{Hop: 1, Node: []byte("eu-1"), Region: []byte("eu"), Upstream: []byte("up"), Route: []byte("db"), Attempt: 1, TCP: true}
		head := "GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: " + link.TCPUpgrade + "\r\nx-meshgw-link: "
		_, _ = c.Write(append(header.Append([]byte(head)), "\r\n\r\n"...))
		status, err := bufio.NewReader(c).ReadString('\n')
		if !strings.HasPrefix(status, "HTTP/1.1 503") || len(web.seen()) > 0 {
			t.Errorf("got %q and the error %v, and the endpoint saw %q", status, err, web.seen())
		}
	})
}

func TestAReplacedHTTP2EndpointStillServesForwardedRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		start := func(name string) *routetable.Spec {
			spec := n.startHTTP2Upstream(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(name)) })
			spec.Upstreams[0].Endpoints[0].Region = "us"
			return spec
		}
		before := start("before")
		eu, us := n.startLinked("eu-1", "eu", before), n.startLinked("us-1", "us", before)
		eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
		us.publish(t, start("after"))
		for range 10 {
			if status, body := eu.get(t, "/"); status != 200 || body != "before" {
				t.Fatalf("got %d %s, want the response of the previous endpoint", status, body)
			}
		}
	})
}

func TestAForwardedRequestWaitsForTheEditThatItsSenderHas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		before, after := n.startRecorder(okay), n.startRecorder(okay)
		eu, us := n.startLinked("eu-1", "eu", inUS(after.addr)), n.startLinked("us-1", "us", inUS(before.addr))
		eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
		c := eu.dial(t).send("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n")
		time.Sleep(time.Second)
		us.publish(t, inUS(after.addr))
		if resp, body, err := c.answer("POST"); err != nil || resp.StatusCode != 200 {
			t.Errorf("got %v %s and the error %v", resp, body, err)
		}
		if seen := before.seen(); len(seen) > 0 {
			t.Errorf("the old endpoint got %q", seen)
		}
	})
}

func TestTheGatewayNextToTheEndpointsEnforcesTheResponseTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		silent := n.startRecorder(func(_ string, _ net.Conn, r *bufio.Reader) bool {
			_, _ = r.ReadByte()
			return false
		})
		spec := inUS(silent.addr)
		spec.Upstreams[0].Endpoints = append(spec.Upstreams[0].Endpoints, routetable.Endpoint{URL: "http://" + n.startRecorder(okay).addr, Region: "ap"})
		spec.Upstreams[0].Failover = &routetable.Failover{Regions: []string{"us", "ap"}}
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(time.Second))}
		spec.Upstreams[0].Retries = &routetable.Retries{On: []string{"stalled"}}
		eu := n.startLinked("eu-1", "eu", spec)
		links := map[string]string{}
		var peers []failover.Peer
		for _, region := range []string{"us", "ap"} {
			links[region] = n.startLinked(region, region, spec).link
			peers = append(peers, failover.Peer{ID: region, Region: region, Weight: 100, Ready: true})
		}
		eu.SetMesh(&dataplane.Mesh{View: failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, peers), Links: links})
		time.Sleep(2 * time.Second)
		began := time.Now()
		if status, body := eu.get(t, "/"); status != 200 || time.Since(began) > 1500*time.Millisecond || len(silent.seen()) != 1 {
			t.Errorf("got %d %s after %v, and the silent endpoint saw %q", status, body, time.Since(began), silent.seen())
		}
	})
}
