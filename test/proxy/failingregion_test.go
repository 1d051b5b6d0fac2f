package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// inTwoRegions is a spec with one endpoint in eu and one in us, which a node connects to itself.
func inTwoRegions(eu, us string) *routetable.Spec {
	spec := toUpstream(eu, us)
	u := &spec.Upstreams[0]
	u.Endpoints[0].Region = "eu"
	u.Endpoints[1].Region = "us"
	u.Failover = &routetable.Failover{Via: "direct"}
	return spec
}

// sendSteadily sends a request twenty times a second for five seconds, and returns the last response and its body.
func sendSteadily(t *testing.T, g *gateway, request string) (last Answer, body string) {
	t.Helper()
	c := g.dial(t)
	for range 100 {
		var err error
		if last, body, err = c.send(request).answer("GET"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
	return last, body
}

func TestWhichErrorsMakeARegionFail(t *testing.T) {
	t.Parallel()
	noBreaker := &routetable.CircuitBreaker{Enabled: new(false)}
	for name, tt := range map[string]struct {
		status     int64
		retryAfter bool
		edit       func(*routetable.Upstream)
		isFailing  bool
	}{
		"500":                  {status: 500, isFailing: true},
		"503":                  {status: 503, isFailing: true},
		"503 with Retry-After": {status: 503, retryAfter: true},
		"404":                  {status: 404},
		"500 from a backup": {status: 500, edit: func(u *routetable.Upstream) {
			u.Endpoints[0].Backup = true
			u.Endpoints = append(u.Endpoints, routetable.Endpoint{URL: "http://127.0.0.1:1", Region: "eu"})
		}},
		"500 with consistent_hash": {status: 500, edit: func(u *routetable.Upstream) {
			u.Balance = &routetable.Balance{Policy: "consistent_hash"}
		}},
		"500 in the only region": {status: 500, edit: func(u *routetable.Upstream) { u.Endpoints = u.Endpoints[:1] }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				eu, us := n.startService("eu"), n.startService("us")
				eu.status.Store(tt.status)
				eu.retryAfter.Store(tt.retryAfter)
				spec := inTwoRegions(eu.addr, us.addr)
				spec.Upstreams[0].CircuitBreaker = noBreaker
				if tt.edit != nil {
					tt.edit(&spec.Upstreams[0])
				}
				g := n.startGateway(dataplane.Config{Region: "eu"}, spec)
				sendSteadily(t, g, get)
				home := g.RegionSplits()[0].Regions[0]
				isLogged := strings.Contains(g.log.String(), "region is failing")
				if home.Failing != tt.isFailing || (home.Share == 0) != tt.isFailing || isLogged != tt.isFailing {
					t.Errorf("got %+v and logged %t, want failing %t", home, isLogged, tt.isFailing)
				}
			})
		})
	}
}

func TestAFailingRegionReportsSinceWhenItFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu := n.startService("eu")
		g := n.startGateway(dataplane.Config{Region: "eu"}, inTwoRegions(eu.addr, n.startService("us").addr))
		sinceAfter := func(status int64) time.Time {
			eu.status.Store(status)
			for range 3 {
				sendSteadily(t, g, get)
			}
			return g.RegionSplits()[0].Regions[0].Since
		}
		began := time.Now()
		if since := sinceAfter(500); since.Sub(began).Abs() > 5*time.Second {
			t.Errorf("the region is failing since %v, want about %v", since, began)
		}
		if since := sinceAfter(200); !since.IsZero() {
			t.Errorf("the repaired region is failing since %v", since)
		}
	})
}

func TestAFailingRegionKeepsItsSessionsAndStartsNoNewSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		eu, us := n.startService("eu"), n.startService("us")
		spec := inTwoRegions(eu.addr, us.addr)
		spec.Upstreams[0].Balance = &routetable.Balance{Sticky: &routetable.Sticky{Cookie: "session"}}
		g := n.startGateway(dataplane.Config{Region: "eu"}, spec)
		first, _ := sendSteadily(t, g, get)
		cookie, _, _ := strings.Cut(first.Header.Get("Set-Cookie"), ";")

		eu.status.Store(500)
		if _, body := sendSteadily(t, g, "GET / HTTP/1.1\r\nHost: a\r\nCookie: "+cookie+"\r\n\r\n"); body != "eu" {
			t.Errorf("the session has moved to %q", body)
		}
		tests := 0
		for range 100 {
			resp, body, _ := g.dial(t).send(get).answer("GET")
			if body == "eu" {
				tests++
			}
			if hasCookie := resp.Header.Get("Set-Cookie") != ""; hasCookie != (body == "us") {
				t.Errorf("a response from %q has a cookie: %t", body, hasCookie)
			}
			time.Sleep(50 * time.Millisecond)
		}
		if tests < 1 || tests > 3 {
			t.Errorf("%d new clients have tested the failing region in five seconds, want one to three", tests)
		}
	})
}

func TestErrorsInTheTrailersOfGRPCCallsMakeARegionFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		answering := func(code string) string {
			spec := n.startHTTP2Upstream(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/grpc")
				w.(http.Flusher).Flush()
				w.Header().Set(http.TrailerPrefix+"Grpc-Status", code)
			})
			return addressOf(spec.Upstreams[0].Endpoints[0].URL)
		}
		spec := inTwoRegions(answering("13"), answering("5"))
		spec.Upstreams[0].Protocol = "h2c"
		g := n.startGateway(dataplane.Config{Region: "eu"}, spec)
		client := n.callsTo(g.addr)
		got := map[codes.Code]int{}
		for range 200 {
			err := client.Invoke(t.Context(), "/shop.Cart/Get", new([]byte), new([]byte))
			got[status.Code(err)]++
			time.Sleep(47 * time.Millisecond)
		}
		if got[codes.NotFound] < 120 {
			t.Errorf("got %v, want most calls to reach the region that answers NOT_FOUND", got)
		}
	})
}

// slowBody is a request body that arrives only after a pause.
type slowBody struct {
	pause time.Duration
	body  io.Reader
}

func (b *slowBody) Read(p []byte) (int, error) {
	time.Sleep(b.pause)
	b.pause = 0
	return b.body.Read(p)
}

func TestTheWaitOfAClientThatGivesUpBeginsWhenItsBodyHasBeenSent(t *testing.T) {
	t.Parallel()
	for pause, isFailing := range map[time.Duration]bool{0: true, 5500 * time.Millisecond: false, 8 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtualNet(t)
			spec := n.startHTTP2Upstream(func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				<-r.Context().Done()
			})
			hung := addressOf(spec.Upstreams[0].Endpoints[0].URL)
			spec = inTwoRegions(hung, n.startService("us").addr)
			spec.Upstreams[0].Protocol = "h2c"
			spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(10 * time.Second))}
			g := n.startGateway(dataplane.Config{Region: "eu"}, spec)
			impatient := n.connect(overHTTP2(t))
			impatient.Timeout = 6 * time.Second
			var clients sync.WaitGroup
			for range 15 {
				clients.Go(func() {
					body := &slowBody{pause, strings.NewReader(strings.Repeat("x", 20_000))}
					if resp, err := impatient.Post("http://"+g.addr, "text/plain", body); err == nil {
						_ = resp.Body.Close()
					}
				})
				time.Sleep(time.Second)
			}
			clients.Wait()
			time.Sleep(5 * time.Second)
			if home := g.RegionSplits()[0].Regions[0]; home.Failing != isFailing {
				t.Errorf("with a body that takes %v: got %+v, want failing %t", pause, home, isFailing)
			}
		})
	}
}

func TestARegionThatStopsReadingLargeBodiesHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		spec := n.startHTTP2Upstream(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		hung := addressOf(spec.Upstreams[0].Endpoints[0].URL)
		spec = inTwoRegions(hung, n.startService("us").addr)
		spec.Upstreams[0].Protocol = "h2c"
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(10 * time.Second))}
		g := n.startGateway(dataplane.Config{Region: "eu"}, spec)
		impatient := n.connect(overHTTP2(t))
		impatient.Timeout = 6 * time.Second
		beyondWindow := strings.Repeat("x", 2<<20)
		var clients sync.WaitGroup
		for range 15 {
			clients.Go(func() {
				if resp, err := impatient.Post("http://"+g.addr, "text/plain", strings.NewReader(beyondWindow)); err == nil {
					_ = resp.Body.Close()
				}
			})
			time.Sleep(time.Second)
		}
		clients.Wait()
		time.Sleep(5 * time.Second)
		if home := g.RegionSplits()[0].Regions[0]; !home.Failing {
			t.Errorf("got %+v, want a failing region", home)
		}
	})
}

func TestLongPollsThatClientsGiveUpAreNoHang(t *testing.T) {
	t.Parallel()
	for timeout, isFailing := range map[time.Duration]bool{10 * time.Second: true, time.Hour: false, 0: false} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtualNet(t)
			eu, us := n.startService("eu"), n.startService("us")
			eu.hangs.Store(true)
			spec := inTwoRegions(eu.addr, us.addr)
			spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(10 * time.Second))}
			spec.Routes[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(timeout))}
			g := n.startGateway(dataplane.Config{Region: "eu"}, spec)
			transport := &http.Transport{DialContext: n.dial, Protocols: new(http.Protocols)}
			transport.Protocols.SetUnencryptedHTTP2(true)
			defer transport.CloseIdleConnections()
			impatient := &http.Client{Transport: transport, Timeout: 6 * time.Second}
			for range 30 {
				go func() {
					if resp, err := impatient.Get("http://" + g.addr); err == nil {
						_ = resp.Body.Close()
					}
				}()
				time.Sleep(time.Second)
			}
			time.Sleep(10 * time.Second)
			if home := g.RegionSplits()[0].Regions[0]; home.Failing != isFailing {
				t.Errorf("with a timeout of %v on the route: got %+v, want failing %t", timeout, home, isFailing)
			}
		})
	}
}
