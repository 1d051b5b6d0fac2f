package proxy_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/endpointset"
)

// A smallService answers twenty requests a second with its name, and has a queue without a bound.
type smallService struct {
	addr        string
	failsChecks atomic.Bool
	requests    atomic.Int64 // all except health checks

	mu      sync.Mutex // guards the rest
	freeAt  time.Time
	longest time.Duration
}

func (n *virtualNet) startSmallService(name string) *smallService {
	s := &smallService{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			s.requests.Add(1)
			time.Sleep(s.enqueue())
		} else if s.failsChecks.Load() {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, name)
	})
	server := &httptest.Server{Listener: n.listenAnywhere(), Config: &http.Server{Handler: handler}}
	server.Start()
	n.t.Cleanup(server.Close)
	s.addr = addressOf(server.URL)
	return s
}

func (s *smallService) enqueue() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	took := max(0, time.Until(s.freeAt)) + time.Second/20
	s.freeAt = time.Now().Add(took)
	s.longest = max(s.longest, took)
	return took
}

// longestWait returns the longest time that a request has spent at the service.
func (s *smallService) longestWait() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.longest
}

// answers counts what the clients of a flood have got.
type answers struct {
	mu      sync.Mutex     // guards the rest
	by      map[string]int // by the name of the service, or by the gateway's error code
	slowest time.Duration
	cookies int // the gateway's errors that set a cookie
}

// flood sends twice the capacity of a smallService for ten seconds, and waits for the responses.
func (g *gateway) flood(t *testing.T, request string) *answers {
	t.Helper()
	all := &answers{by: map[string]int{}}
	var clients sync.WaitGroup
	for range 400 {
		c := g.dial(t)
		clients.Go(func() {
			began := time.Now()
			resp, from, err := c.send(request).answer("GET")
			if err != nil {
				t.Error(err)
				return
			}
			all.mu.Lock()
			defer all.mu.Unlock()
			if code := resp.Header.Get("X-Meshgw-Error"); code != "" {
				from = code
				all.cookies += len(resp.Header.Values("Set-Cookie"))
			}
			all.by[from]++
			all.slowest = max(all.slowest, time.Since(began))
		})
		time.Sleep(time.Second / 40)
	}
	clients.Wait()
	return all
}

// expectLimited fails unless a smallService has served about its capacity, without the queue of ten seconds that a flood
// would build, and the other requests have the answer rest.
func (a *answers) expectLimited(t *testing.T, service, rest string) {
	t.Helper()
	served := a.by[service]
	if served < 150 || served > 250 || served+a.by[rest] < 390 || a.slowest > 3*time.Second {
		t.Errorf("got %v within %v, want about 200 from %s and the rest from %s within 3s", a.by, a.slowest, service, rest)
	}
}

// withoutEU returns a spec whose endpoint in eu refuses connections.
func withoutEU(us string) *routetable.Spec { return inTwoRegions("127.0.0.1:1", us) }

func TestEveryWayIntoAnotherRegionPassesItsLimit(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*routetable.Upstream, *smallService){
		"the region's share": func(*routetable.Upstream, *smallService) {},
		"a retry": func(u *routetable.Upstream, _ *smallService) {
			u.CircuitBreaker = &routetable.CircuitBreaker{Enabled: new(false)}
		},
		"the last resort": func(u *routetable.Upstream, us *smallService) {
			u.HealthCheck = &routetable.HealthCheck{Path: "/healthz"}
			us.failsChecks.Store(true)
		},
		"without verdicts": func(u *routetable.Upstream, _ *smallService) { u.Failover.ErrorPercent = new(0) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				us := n.startSmallService("us")
				spec := withoutEU(us.addr)
				edit(&spec.Upstreams[0], us)
				g := n.startGateway(dataplane.Config{}, spec)
				time.Sleep(10 * time.Second)
				g.flood(t, get).expectLimited(t, "us", "overloaded")
			})
		})
	}
}

func TestMovedRequestsGiveWayToTheQueueThatARegionsNodesReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := inTwoRegions(n.startSmallService("home").addr, "127.0.0.1:1")
		spec.Upstreams[0].MaxConnections = 1
		receiver := n.startGateway(dataplane.Config{}, spec)
		wanting := failover.Loads{Incarnation: 1, Loads: []failover.Load{{Upstream: spec.Upstreams[0].Name, Wanted: 10}}}
		others := []failover.Peer{{ID: "us-1", Region: "us", Incarnation: 1, Ready: true, Loads: wanting}}
		receiver.SetMesh(&dataplane.Mesh{View: failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, others)})
		time.Sleep(2 * time.Second)
		var clients sync.WaitGroup
		clients.Go(func() { receiver.flood(t, get) })
		time.Sleep(5 * time.Second)
		report := failover.Loads{Incarnation: 1, Loads: receiver.Loads(0, 0)}
		clients.Wait()
		if load := report.Loads[0]; !load.IsHurt {
			t.Errorf("got %+v, want the verdict that the region is hurt", load)
		}
		time.Sleep(20 * time.Second)
		receiver.get(t, "/")
		time.Sleep(2 * time.Second)
		if load := receiver.Loads(0, 0)[0]; load.IsHurt {
			t.Errorf("got %+v after the queue has drained", load)
		}

		sender := n.startGateway(dataplane.Config{}, withoutEU(n.startSmallService("us").addr))
		peers := []failover.Peer{{ID: "us-1", Region: "us", Incarnation: 1, Ready: true, Loads: report}}
		sender.SetMesh(&dataplane.Mesh{View: failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, peers)})
		if got := sender.flood(t, get).by; got["us"] > 100 || got["overloaded"] < 300 {
			t.Errorf("got %v after the report %+v, want far fewer than the 200 requests that us could serve", got, report)
		}
	})
}

func TestAFullRegionShowsInTheStatusTheMetricsAndTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		g := n.startGateway(dataplane.Config{}, withoutEU(n.startSmallService("us").addr))
		rejected := float64(g.flood(t, get).by["overloaded"])
		split := g.RegionSplits()[0]
		if us := split.Regions[1]; split.Refused < 0.3 || split.Refused > 0.7 || !us.Full || us.Share > 0.7 || us.Reason == "" {
			t.Errorf("got %+v, want us to be full and half of the requests rejected", split)
		}
		for name, label := range map[string]string{"meshgw_region_full_total": "us", "meshgw_shed_total": "no_room"} {
			if got := g.tally(t, name, label); got != rejected {
				t.Errorf("%s is %v, want %v", name, got, rejected)
			}
		}
		if got := strings.Count(g.log.String(), "requests that were moved to a region"); got != 1 {
			t.Errorf("the log reports the full region %d times, want once", got)
		}
		time.Sleep(10 * time.Second)
		if split = g.RegionSplits()[0]; split.Refused != 0 || split.Regions[1].Full {
			t.Errorf("got %+v after the requests have ended", split)
		}
	})
}

func TestRequestsThatAFullRegionRefusesGoToARegionThatIsFailingWithErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu := n.startService("eu")
		eu.status.Store(500)
		g := n.startGateway(dataplane.Config{}, inTwoRegions(eu.addr, n.startSmallService("us").addr))
		g.flood(t, get)
		g.flood(t, get).expectLimited(t, "us", "eu")
	})
}

func TestAClientGetsTheFirstResponseIfNoRegionHasRoomForARetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu := n.startService("eu")
		eu.status.Store(503)
		spec := inTwoRegions(eu.addr, n.startSmallService("us").addr)
		u := &spec.Upstreams[0]
		u.CircuitBreaker = &routetable.CircuitBreaker{Enabled: new(false)}
		u.Failover.ErrorPercent = new(0)
		u.Retries = &routetable.Retries{BudgetPercent: new(100)}
		g := n.startGateway(dataplane.Config{}, spec)
		g.flood(t, get).expectLimited(t, "us", "eu")
		if refused := g.tally(t, "meshgw_region_full_total", "us"); refused == 0 {
			t.Error("no retry was refused")
		}
	})
}

func TestASessionInAFullRegionIsLimitedAndStaysThere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := withoutEU(n.startSmallService("us").addr)
		u := &spec.Upstreams[0]
		u.Endpoints = append(u.Endpoints, routetable.Endpoint{URL: "http://" + n.startService("sa").addr, Region: "sa"})
		u.Failover.Regions = []string{"us", "sa"}
		u.Balance = &routetable.Balance{Sticky: &routetable.Sticky{Cookie: "session"}}
		g := n.startGateway(dataplane.Config{}, spec)
		_, cookie, _ := g.visit(t, "")
		sessions := g.flood(t, "GET / HTTP/1.1\r\nHost: a\r\nCookie: "+cookie+"\r\n\r\n")
		sessions.expectLimited(t, "us", "overloaded")
		if sessions.cookies > 0 {
			t.Errorf("%d rejections change the cookie", sessions.cookies)
		}
		g.flood(t, get).expectLimited(t, "us", "sa")
	})
}

func TestRequestsForTheirUsualRegionHaveNoLimit(t *testing.T) {
	t.Parallel()
	for _, region := range []string{"eu", "sa"} {
		t.Run("in "+region, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				spec := inTwoRegions(n.startSmallService("usual").addr, n.startService("us").addr)
				spec.Upstreams[0].Endpoints[0].Region = region
				if got := n.startGateway(dataplane.Config{}, spec).flood(t, get).by; got["usual"] != 400 {
					t.Errorf("got %v, want all from the usual region", got)
				}
			})
		})
	}
}

// inSets returns a spec and endpoint sets with one endpoint in us.
func inSets(t *testing.T, us string) (*routetable.Spec, *endpointset.Sets) {
	t.Helper()
	address, err := endpointset.ParseAddress(us)
	if err != nil {
		t.Fatal(err)
	}
	sets := endpointset.New()
	if _, err = sets.Put(time.Now(), "shop", endpointset.Part{Region: "us", Addresses: []endpointset.Address{address}}); err != nil {
		t.Fatal(err)
	}
	spec := withoutEU(us)
	spec.Upstreams[0].Endpoints = []routetable.Endpoint{{URL: "set+http://shop"}}
	return spec, sets
}

func TestANewNodeKnowsAnEmptiedSetFromOneThatNeverHadEndpoints(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec, sets := inSets(t, n.startSmallService("us").addr)
		cfg := dataplane.Config{EndpointSets: sets}
		if got := n.startGateway(cfg, spec).flood(t, get).by; got["us"] != 400 {
			t.Errorf("got %v, want all from us", got)
		}
		putSet(t, sets, "shop", "127.0.0.1:1")
		putSet(t, sets, "shop")
		n.startGateway(cfg, spec).flood(t, get).expectLimited(t, "us", "overloaded")
	})
}

func TestTheFirstNewInstanceGetsOnlyWhatItCanServe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec, sets := inSets(t, n.startService("us").addr)
		g := n.startGateway(dataplane.Config{EndpointSets: sets}, spec)
		g.flood(t, get)
		putSet(t, sets, "shop", n.startSmallService("eu").addr)
		g.RefreshEndpoints()
		for range 7 { // beyond the minute for which returning requests count as moved in any case
			g.flood(t, get)
		}
		g.flood(t, get).expectLimited(t, "eu", "us")
		if load := g.Loads(0, 0)[0]; load.Wanted < load.Demand/4 {
			t.Errorf("the node wants others to take %.0f of %.0f requests/s, want about half", load.Wanted, load.Demand)
		}
	})
}

func TestNoCopiesAreMirroredToAFullRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		shadow := n.startService("shadow")
		spec := withoutEU(n.startSmallService("us").addr)
		spec.Upstreams = append(spec.Upstreams, routetable.Upstream{
			Name:      "shadow",
			Endpoints: []routetable.Endpoint{{URL: "http://" + shadow.addr, Region: "us"}},
			Failover:  &routetable.Failover{Via: "direct"},
		})
		spec.Routes[0].Mirror = &routetable.Mirror{Upstream: "shadow", Percent: 100}
		g := n.startGateway(dataplane.Config{}, spec)
		g.flood(t, get)
		sent := shadow.requests.Load()
		if dropped := g.tally(t, "meshgw_mirrored_requests_total", "dropped"); sent == 0 || dropped < 250 {
			t.Errorf("%d copies are sent and %v dropped, want only those of the first seconds sent", sent, dropped)
		}
	})
}

func TestARequestThatStaysInOneOfTwoRegionsAllocatesNothing(t *testing.T) {
	spec := func(addr string) *routetable.Spec { return inTwoRegions(addr, addr) }
	holdToBudget(t, steadyWith(t, dataplane.Config{Requests: ring()}, spec, ""), 0)
}
