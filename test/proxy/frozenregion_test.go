package proxy_test

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
)

// A freeze has requests that are stuck in eu, and a small service in us to which they can move.
type freeze struct {
	*gateway
	t       *testing.T
	spec    *routetable.Spec
	eu      *service
	us      *smallService
	clients []*client
}

// newFreeze returns a freeze whose health check needs more than ten seconds to fail.
func (n *virtualNet) newFreeze(t *testing.T) *freeze {
	t.Helper()
	n.network.SetPaths(func(_, _ string) meshtest.Path { return meshtest.Path{} })
	n.network.ShowHangUps()
	f := &freeze{t: t, eu: n.startService("eu"), us: n.startSmallService("us")}
	f.spec = inTwoRegions(f.eu.addr, f.us.addr)
	const interval = routetable.Duration(4 * time.Second)
	f.spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/healthz", Interval: interval, Timeout: interval}
	return f
}

// begin freezes eu, and sends it count requests at half the capacity of us. It returns when eu is unhealthy.
func (f *freeze) begin(n *virtualNet, count int) {
	f.gateway = n.startGateway(dataplane.Config{}, f.spec)
	time.Sleep(10 * time.Second)
	f.eu.hangs.Store(true)
	for range count {
		f.clients = append(f.clients, f.dial(f.t).send(get))
		time.Sleep(time.Second / 10)
	}
	for f.isEUHealthy() {
		time.Sleep(10 * time.Millisecond)
	}
}

func (f *freeze) isEUHealthy() bool { return f.Upstreams()[0].State == "closed" }

// expectServed waits for all responses.
func (f *freeze) expectServed() {
	f.t.Helper()
	var readers sync.WaitGroup
	for _, c := range f.clients {
		readers.Go(func() {
			if resp, body, err := c.answer("GET"); err != nil || resp.StatusCode != http.StatusOK {
				f.t.Errorf("got %d %q and error %v, want 200", resp.StatusCode, body, err)
			}
		})
	}
	readers.Wait()
}

func TestRequestsLeaveAFrozenRegionInTurn(t *testing.T) {
	t.Parallel()
	for name, maxConnections := range map[string]int{"from the endpoint": 0, "from its queue": 30} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				f := n.newFreeze(t)
				f.spec.Upstreams[0].MaxConnections = maxConnections
				f.begin(n, 100)
				f.expectServed()
				if wait := f.us.longestWait(); wait > 750*time.Millisecond {
					t.Errorf("a request has waited %v in us, want at most 750ms", wait)
				}
			})
		})
	}
}

func TestAFewRequestsLeaveAFrozenRegionAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		f := n.newFreeze(t)
		f.begin(n, 5)
		began := time.Now()
		f.expectServed()
		if took := time.Since(began); took > time.Second {
			t.Errorf("the last response came %v after the health check had failed", took)
		}
	})
}

func TestTheWaitForATurnLeavesTimeForTheAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		f := n.newFreeze(t)
		f.spec.Upstreams[0].Timeouts = &routetable.Timeouts{Request: new(routetable.Duration(18 * time.Second))}
		f.begin(n, 15)
		f.expectServed()
	})
}

func TestARequestThatWaitsForItsTurnAvoidsAnEndpointThatIsRemovedMeanwhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		f := n.newFreeze(t)
		f.begin(n, 50)
		time.Sleep(time.Second)
		before := f.us.requests.Load()
		successor := n.startService("successor")
		f.spec.Upstreams[0].Endpoints[1].URL = "http://" + successor.addr
		f.publish(t, f.spec)
		f.expectServed()
		if late := f.us.requests.Load() - before; late > 0 || successor.requests.Load() == 0 {
			t.Errorf("the removed endpoint got %d requests, and its successor %d", late, successor.requests.Load())
		}
	})
}

func TestARequestIsNotRetriedIfItsClientLeavesBeforeItsTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		f := n.newFreeze(t)
		f.begin(n, 50)
		time.Sleep(time.Second)
		before := f.us.requests.Load()
		for _, c := range f.clients {
			if err := c.Close(); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if after := f.us.requests.Load(); after != before || after == 50 {
			t.Errorf("us got %d of 50 requests before the clients left, and %d in all", before, after)
		}
	})
}
