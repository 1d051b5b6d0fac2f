package proxy_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// withFullEU returns a spec whose service in eu has half the capacity that a flood needs, and says so.
func (n *virtualNet) withFullEU(us string) *routetable.Spec {
	spec := inTwoRegions(n.startSmallService("eu").addr, us)
	spec.Upstreams[0].MaxConnections = 2
	spec.Upstreams[0].Retries = &routetable.Retries{Attempts: 1}
	return spec
}

func TestAFullHomeRegionOverflows(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		request    string
		isDirect   bool
		maxPending *int
	}{
		"through a gateway": {request: smallPost},
		"directly":          {request: smallPost, isDirect: true},
		"a streamed body":   {request: streamedPost(), isDirect: true},
		"a full queue":      {request: smallPost, maxPending: new(3)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				spec := n.withFullEU(n.startService("us").addr)
				spec.Upstreams[0].MaxPending = tt.maxPending
				var g *gateway
				if tt.isDirect {
					g = n.startGateway(dataplane.Config{}, spec)
				} else {
					eu, _ := n.throughGateways(spec)
					g = eu.gateway
				}
				got := g.flood(t, tt.request)
				if got.by["eu"] < 190 || got.by["eu"]+got.by["us"] != 400 || got.slowest > 1500*time.Millisecond {
					t.Errorf("got %v within %v, want about 200 from eu and the rest from us within 1.5s", got.by, got.slowest)
				}
				if !g.RegionSplits()[0].Regions[0].Full {
					t.Error("eu does not count as full")
				}
			})
		})
	}
}

func TestARequestThatMustNotOverflowWaitsAtHome(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*routetable.Spec){
		"no max_connections": func(s *routetable.Spec) { s.Upstreams[0].MaxConnections = 0 },
		"no failover":        func(s *routetable.Spec) { s.Upstreams[0].Failover.Enabled = new(false) },
		"a session": func(s *routetable.Spec) {
			s.Upstreams[0].Balance = &routetable.Balance{Sticky: &routetable.Sticky{Cookie: "session"}}
		},
		"a hash key": func(s *routetable.Spec) {
			s.Upstreams[0].Balance = &routetable.Balance{Policy: "consistent_hash", Hash: &routetable.Hash{Header: "x-tenant"}}
		},
		"the client's address as the key": func(s *routetable.Spec) {
			s.Upstreams[0].Balance = &routetable.Balance{Policy: "consistent_hash", Hash: &routetable.Hash{ClientIP: true}}
		},
		"only a backup elsewhere":  func(s *routetable.Spec) { s.Upstreams[0].Endpoints[1].Backup = true },
		"the other region is down": func(s *routetable.Spec) { s.Upstreams[0].Endpoints[1].URL = "http://127.0.0.1:1" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				spec := n.withFullEU(n.startService("us").addr)
				spec.Upstreams[0].Retries = nil
				edit(spec)
				g := n.startGateway(dataplane.Config{}, spec)
				request := "GET / HTTP/1.1\r\nHost: a\r\nx-tenant: acme\r\n"
				if resp, _, _ := g.dial(t).send(get).answer("GET"); len(resp.Header.Values("Set-Cookie")) > 0 {
					cookie, _, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
					request += "Cookie: " + cookie + "\r\n"
				}
				if got := g.flood(t, request+"\r\n").by; got["eu"] != 400 {
					t.Errorf("got %v, want all from eu", got)
				}
			})
		})
	}
}

func TestOverflowThroughAGatewayReachesNoBackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := n.withFullEU(n.startService("us").addr)
		spec.Upstreams[0].Endpoints[1].Backup = true
		eu, _ := n.throughGateways(spec)
		if got := eu.flood(t, get).by; got["eu"] != 400 {
			t.Errorf("got %v, want all from eu", got)
		}
	})
}

func TestOverflowLosesNoStreamedBodyToAFullRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu, others := n.throughGateways(n.withFullEU(n.startSmallService("us").addr))
		own := others[0].sendOwn(t, 14, 300*time.Millisecond)
		if got := eu.flood(t, streamedPost()).by; got["eu"]+got["us"] != 400 {
			t.Errorf("got %v, want all to be served", got)
		}
		own.Wait()
	})
}

func TestOverflowTakesNothingFromTheOwnClientsAndLosesNoRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu, others := n.throughGateways(n.withFullEU(n.startSmallService("us").addr))
		own := others[0].sendOwn(t, 14, 300*time.Millisecond)
		if got := eu.flood(t, smallPost).by; got["us"] < 40 || got["eu"]+got["us"] != 400 {
			t.Errorf("got %v, want us to serve what it has room for, and eu the rest", got)
		}
		own.Wait()
	})
}

func TestOwnClientsGoFirstInTheQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := withoutEU(n.startSmallService("us").addr)
		spec.Upstreams[0].MaxConnections = 1
		eu, others := n.throughGateways(spec)
		own := others[0].sendOwn(t, 15, 150*time.Millisecond)
		got := eu.flood(t, get)
		if got.by["us"] < 45 || got.by["us"]+got.by["overloaded"] != 400 || got.slowest > time.Second {
			t.Errorf("got %v within %v, want the 50 requests that us has room for, and the rest refused within 1s", got.by, got.slowest)
		}
		own.Wait()
	})
}

func TestASessionInAnotherRegionWaitsInItsQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := n.withFullEU(n.startSmallService("us").addr)
		spec.Upstreams[0].Balance = &routetable.Balance{Sticky: &routetable.Sticky{Cookie: "session"}}
		eu, others := n.throughGateways(spec)
		resp, _, _ := others[0].dial(t).send(get).answer("GET")
		cookie, _, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
		own := others[0].sendOwn(t, 2, 300*time.Millisecond)
		if got := eu.flood(t, "GET / HTTP/1.1\r\nHost: a\r\nCookie: "+cookie+"\r\n\r\n").by; got["us"] != 400 {
			t.Errorf("got %v, want all from us", got)
		}
		own.Wait()
	})
}

// sendOwn sends requests at a rate for twelve seconds, and expects each to be served within the given time.
func (g *linked) sendOwn(t *testing.T, rate int, within time.Duration) *sync.WaitGroup {
	t.Helper()
	var own sync.WaitGroup
	for i := range 12 * rate {
		own.Go(func() {
			time.Sleep(time.Duration(i) * time.Second / time.Duration(rate))
			c := g.dial(t)
			began := time.Now()
			if resp, _, err := c.send(get).answer("GET"); err != nil || resp.StatusCode != 200 || time.Since(began) > within {
				t.Errorf("own request %d has failed or taken too long: %v after %v", i, err, time.Since(began))
			}
		})
	}
	return &own
}

func TestMovedRequestsWaitOutAShortStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		stallsAt := time.Now().Add(8 * time.Second)
		handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(30 * time.Millisecond)
			if time.Now().After(stallsAt) {
				time.Sleep(time.Until(stallsAt.Add(900 * time.Millisecond)))
			}
			_, _ = io.WriteString(w, "us")
		})
		server := &httptest.Server{Listener: n.listenAnywhere(), Config: &http.Server{Handler: handler}}
		server.Start()
		defer server.Close()
		eu, _ := n.throughGateways(withoutEU(addressOf(server.URL)))
		if got := eu.flood(t, get).by; got["us"] != 400 {
			t.Errorf("got %v, want all from us", got)
		}
	})
}
