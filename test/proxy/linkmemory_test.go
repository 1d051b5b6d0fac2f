package proxy_test

import (
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// A smallRegion is a gateway in us with a small memory budget, to which a gateway in eu forwards all requests.
type smallRegion struct {
	network *virtualNet
	eu, us  *linked
}

// startSmallRegion gives each of the paths /poll, /events and /small an HTTP/2 upstream of its own. /poll never
// responds, and /events sends only a head.
func startSmallRegion(t *testing.T) *smallRegion {
	t.Helper()
	n := newVirtualNet(t)
	app := n.startHTTP2Upstream(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/small":
			return
		case "/events":
			_ = http.NewResponseController(w).Flush()
		}
		<-r.Context().Done()
	})
	spec := new(routetable.Spec)
	for _, name := range []string{"poll", "events", "small"} {
		endpoints := []routetable.Endpoint{{URL: app.Upstreams[0].Endpoints[0].URL, Region: "us"}}
		match := []routetable.Match{{Path: "/" + name}}
		spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: name, Protocol: "h2c", Endpoints: endpoints})
		spec.Routes = append(spec.Routes, routetable.Route{Name: name, Upstream: name, Match: match})
	}
	cfg := dataplane.Config{Node: "us-1", Region: "us", Dial: n.dial, MemoryBudget: 2 << 20}
	us := startLinkedOn(t, cfg, spec, nil, n.listenAnywhere)
	eu := n.startLinked("eu-1", "eu", spec)
	eu.meets("eu-1", "eu", "us-1", "us", us.link)
	time.Sleep(2 * time.Second)
	return &smallRegion{network: n, eu: eu, us: us}
}

// begin sends a request to eu, and discards the response.
func (r *smallRegion) begin(t *testing.T, path string) net.Conn {
	t.Helper()
	c, err := r.network.dial(t.Context(), "tcp", r.eu.addr)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.Copy(io.Discard, c) }()
	_, _ = io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n")
	time.Sleep(time.Millisecond)
	return c
}

func TestAFloodOverTheLinkLeavesRoomForOtherUpstreams(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startSmallRegion(t)
		for range 150 {
			defer r.begin(t, "/poll").Close()
		}
		if used, limit := r.us.Memory(); used < limit*80/100 {
			t.Fatalf("the flood takes only %d of %d bytes", used, limit)
		}
		client := &http.Client{Transport: &http.Transport{DialContext: r.network.dial, DisableKeepAlives: true}}
		a, err := client.Get("http://" + r.eu.addr + "/small")
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		if a.StatusCode != http.StatusOK {
			t.Errorf("a request for another upstream got %d, want 200", a.StatusCode)
		}
	})
}

func TestAResponseForAnotherGatewayPaysForItsWindowUntilItProvesToBeSilent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startSmallRegion(t)
		defer r.begin(t, "/events").Close()
		time.Sleep(3 * time.Second)
		early, _ := r.us.Memory()
		time.Sleep(10 * time.Second)
		late, _ := r.us.Memory()
		if refund := early - late; refund != 48<<10 {
			t.Errorf("the cost fell by %d bytes, want 48 KiB", refund)
		}
	})
}
