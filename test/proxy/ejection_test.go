package proxy_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

const postHi = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nhi"

// service is an endpoint for HTTP/1.1 and HTTP/2 that answers with its name, and whose behaviour a test can change.
type service struct {
	addr        string
	status      atomic.Int64 // of responses to clients
	checkStatus atomic.Int64 // of responses to /healthz
	retryAfter  atomic.Bool
	hangs       atomic.Bool  // it answers nothing until the request is canceled
	requests    atomic.Int64 // all except health checks
}

func startService(t *testing.T, name string) *service {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return startServiceOn(t, ln, name)
}

func (n *virtualNet) startService(name string) *service {
	n.t.Helper()
	return startServiceOn(n.t, n.listenAnywhere(), name)
}

func startServiceOn(t *testing.T, ln net.Listener, name string) *service {
	t.Helper()
	r, ended := &service{}, make(chan struct{})
	r.status.Store(200)
	r.checkStatus.Store(200)
	handler := http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		status := r.checkStatus.Load()
		if req.URL.Path != "/healthz" {
			r.requests.Add(1)
			status = r.status.Load()
		}
		if r.hangs.Load() {
			select {
			case <-req.Context().Done():
			case <-ended:
			}
			return
		}
		if r.retryAfter.Load() {
			w.Header().Set("Retry-After", "60")
		}
		w.WriteHeader(int(status))
		_, _ = io.WriteString(w, name)
	})
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: handler}}
	server.Config.DisableGeneralOptionsHandler = true // so that "OPTIONS *" would be counted
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(ended) })
	r.addr = addressOf(server.URL)
	return r
}

// forEachUpstreamProtocol runs a test in parallel for endpoints that speak HTTP/1.1 and HTTP/2.
func forEachUpstreamProtocol(t *testing.T, test func(t *testing.T, protocol string)) {
	t.Helper()
	for _, protocol := range []string{"http1", "h2c"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			test(t, protocol)
		})
	}
}

// forEachUpstreamProtocolInVirtualTime is forEachUpstreamProtocol for tests with short timeouts or long waits.
func forEachUpstreamProtocolInVirtualTime(t *testing.T, test func(t *testing.T, n *virtualNet, protocol string)) {
	t.Helper()
	for _, protocol := range []string{"http1", "h2c"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, newVirtualNet(t), protocol) })
		})
	}
}

// inTurn is a spec whose endpoints get requests by round robin.
func inTurn(protocol string, addrs ...string) *routetable.Spec {
	spec := toUpstream(addrs...)
	spec.Upstreams[0].Protocol, spec.Upstreams[0].Balance = protocol, &routetable.Balance{Policy: "round_robin"}
	return spec
}

func quickCheck() *routetable.HealthCheck {
	const interval = routetable.Duration(400 * time.Millisecond)
	return &routetable.HealthCheck{Path: "/healthz", Interval: interval, Timeout: interval}
}

// awaitHealthy waits until all endpoints are in service.
func (g *gateway) awaitHealthy(t *testing.T) {
	t.Helper()
	poll.Until(t, "all endpoints are in service", func() bool {
		return !slices.ContainsFunc(g.Upstreams(), func(s dataplane.UpstreamStatus) bool { return s.State != "closed" })
	})
}

// count returns how many requests begin with that text.
func (rec *recorder) count(begin string) (n int) {
	for _, head := range rec.seen() {
		if strings.HasPrefix(head, begin) {
			n++
		}
	}
	return n
}

func TestWithoutACheckEndpointsGetOnlyTheRequestsOfClients(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocolInVirtualTime(t, func(t *testing.T, n *virtualNet, protocol string) {
		t.Helper()
		a, b := n.startService("a"), n.startService("b")
		g := n.startGateway(dataplane.Config{}, inTurn(protocol, a.addr, b.addr))
		for range 10 {
			g.dial(t).send(get).answer("GET")
		}
		a.hangs.Store(true)
		for range 10 {
			g.dial(t).send(get)
		}
		poll.Until(t, "all requests have arrived", func() bool { return a.requests.Load()+b.requests.Load() >= 20 })
		time.Sleep(1500 * time.Millisecond) // nothing must happen in this time
		if got, state := a.requests.Load()+b.requests.Load(), g.Upstreams()[0].State; got != 20 || state != "closed" {
			t.Errorf("the endpoints got %d requests for 20 of clients, and the slow one is %s", got, state)
		}
	})
}

// More requests wait than the retry budget allows, and some of them wait for a connection.
func TestWaitingRequestsLeaveAnEndpointThatFailsItsCheck(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocolInVirtualTime(t, func(t *testing.T, n *virtualNet, protocol string) {
		t.Helper()
		a, b := n.startService("a"), n.startService("b")
		spec := inTurn(protocol, a.addr, b.addr)
		spec.Upstreams[0].HealthCheck, spec.Upstreams[0].MaxConnections = quickCheck(), 20
		g := n.startGateway(dataplane.Config{}, spec)
		g.awaitHealthy(t)
		a.hangs.Store(true)
		var all sync.WaitGroup
		for range 60 {
			c := g.dial(t).send(get)
			all.Go(func() {
				if resp, body, _ := c.answer("GET"); resp.StatusCode != 200 || body != "b" {
					t.Errorf("got %d %s", resp.StatusCode, body)
				}
			})
		}
		all.Wait()
		if got := a.requests.Load(); got == 0 || got > 20 {
			t.Errorf("the endpoint that hangs got %d requests, want up to its 20 connections", got)
		}
	})
}

func TestOnlySafeRequestsLeaveAnUnhealthyEndpoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		a, b := n.startService("a"), n.startService("b")
		b.checkStatus.Store(503)
		spec := toUpstream(a.addr, b.addr)
		spec.Upstreams[0].HealthCheck = quickCheck()
		g := n.startGateway(dataplane.Config{}, spec)
		poll.Until(t, "the first endpoint is healthy", func() bool { return g.Upstreams()[0].State == "closed" })
		a.hangs.Store(true)
		g.dial(t).send(postHi)
		g.dial(t).send("DELETE / HTTP/1.1\r\nHost: a\r\n\r\n")
		safe := g.dial(t).send(get)
		poll.Until(t, "the endpoint is unhealthy", func() bool { return g.Upstreams()[0].State == "unhealthy" && a.requests.Load() == 3 })
		time.Sleep(600 * time.Millisecond) // with no healthy endpoint, all three must keep waiting
		if got := g.Load().Inflight; got != 3 {
			t.Fatalf("%d requests still wait, want 3", got)
		}
		b.checkStatus.Store(200)
		if resp, body, _ := safe.answer("GET"); resp.StatusCode != 200 || body != "b" {
			t.Errorf("got %d %s", resp.StatusCode, body)
		}
		if got := b.requests.Load(); got != 1 {
			t.Errorf("%d requests were sent again, want only the GET", got)
		}
	})
}

func TestAnUnsentRequestKeepsItsRetry(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocol(t, func(t *testing.T, protocol string) {
		t.Helper()
		good, busy := startService(t, "good"), startService(t, "busy")
		busy.status.Store(503)
		dead := []string{nobodyListens + "/a", nobodyListens + "/b", nobodyListens + "/c"}
		for request, spec := range map[string]*routetable.Spec{
			postHi: inTurn(protocol, append(dead, good.addr)...),
			get:    inTurn(protocol, append(dead, good.addr, busy.addr)...),
		} {
			spec.Upstreams[0].CircuitBreaker = &routetable.CircuitBreaker{Enabled: new(false)}
			c := startGateway(t, dataplane.Config{}, spec).dial(t)
			for range 8 { // the budget has ten retries
				if resp, body, _ := c.send(request).answer("GET"); resp.StatusCode != 200 {
					t.Fatalf("%.4s: got %d %s", request, resp.StatusCode, body)
				}
			}
		}
	})
}

func TestANewEndpointGetsRequestsAfterOnePassedCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		old, loading := n.startService("old"), n.startService("new")
		loading.checkStatus.Store(503)
		with := func(addrs ...string) *routetable.Spec {
			spec := inTurn("http1", addrs...)
			spec.Upstreams[0].HealthCheck = quickCheck()
			spec.Upstreams[0].HealthCheck.HealthyAfter = 100
			return spec
		}
		g := n.startGateway(dataplane.Config{}, with(old.addr))
		g.awaitHealthy(t)
		g.publish(t, with(old.addr, loading.addr))
		c := g.dial(t)
		poll.Until(t, "its check fails", func() bool {
			c.send(postHi).answer("POST")
			return strings.Contains(g.Upstreams()[1].Reason, "status 503")
		})
		if got := loading.requests.Load(); got != 0 {
			t.Errorf("it got %d requests before it passed its check", got)
		}
		loading.checkStatus.Store(200)
		poll.Until(t, "it gets a request", func() bool {
			_, body, _ := c.send(postHi).answer("POST")
			return body == "new"
		})
	})
}

func TestAnEndpointIsBackSoonAfterABurstOf503(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"by its check", "by Retry-After"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			a := startService(t, "a")
			spec := inTurn("http1", a.addr, startService(t, "b").addr)
			spec.Upstreams[0].CircuitBreaker = &routetable.CircuitBreaker{OpenFor: routetable.Duration(time.Hour)}
			a.retryAfter.Store(how == "by Retry-After")
			if how == "by its check" {
				spec.Upstreams[0].HealthCheck = quickCheck()
			}
			g := startGateway(t, dataplane.Config{}, spec)
			g.awaitHealthy(t)
			a.status.Store(503)
			c := g.dial(t)
			poll.True(t, func() bool {
				c.send(postHi).answer("POST")
				return g.Upstreams()[0].State == "open"
			})
			g.awaitHealthy(t)
		})
	}
}

func TestErrorsDoNotMoveAStickyClient(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocolInVirtualTime(t, func(t *testing.T, n *virtualNet, protocol string) {
		t.Helper()
		all := map[string]*service{"a": n.startService("a"), "b": n.startService("b")}
		spec := stickyTo(all["a"].addr, all["b"].addr)
		spec.Upstreams[0].Protocol = protocol
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(500 * time.Millisecond))}
		for want, fail := range map[int]func(*service, bool){
			503: func(r *service, on bool) { r.status.Store(map[bool]int64{true: 503, false: 200}[on]) },
			504: func(r *service, on bool) { r.hangs.Store(on) },
		} {
			g := n.startGateway(dataplane.Config{}, spec)
			home, cookie, _ := g.visit(t, "")
			fail(all[home], true)
			var clients []*client
			for range 6 { // enough to open the breaker
				clients = append(clients, g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nCookie: "+cookie+"\r\n\r\n"))
			}
			for _, c := range clients {
				if resp, body, _ := c.answer("GET"); resp.StatusCode != want || resp.Header.Get("Set-Cookie") != "" {
					t.Errorf("got %d %s, want the endpoint's %d and no new cookie", resp.StatusCode, body, want)
				}
			}
			fail(all[home], false)
			if who, _, set := g.visit(t, cookie); who != home || set != "" {
				t.Errorf("after status %d the client moved from %s to %s", want, home, who)
			}
		}
	})
}

func TestAFailedCheckMovesAStickyClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		all := map[string]*service{"a": n.startService("a"), "b": n.startService("b")}
		spec := stickyTo(all["a"].addr, all["b"].addr)
		spec.Upstreams[0].HealthCheck = quickCheck()
		g := n.startGateway(dataplane.Config{}, spec)
		g.awaitHealthy(t)
		home, cookie, _ := g.visit(t, "")
		all[home].hangs.Store(true)
		if who, _, set := g.visit(t, cookie); who == home || set == "" {
			t.Errorf("the client of %s got a response from %s with the cookie %q", home, who, set)
		}
	})
}

func TestACanceledRequestCountsAsLoadUntilTheEndpointReacts(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	thaw := sync.OnceFunc(func() { close(release) })
	defer thaw()
	hung := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		<-release
		return okay(head, c, r)
	})
	g := startGateway(t, dataplane.Config{}, toUpstream(hung.addr, startRecorder(t, nil).addr))
	poll.Until(t, "a client gives up at the hung endpoint", func() bool {
		received := g.Load().Requests
		c := g.dial(t).send(get)
		poll.True(t, func() bool { return len(hung.seen()) > 0 || (g.Load().Requests > received && g.Load().Inflight == 0) })
		_ = c.Conn.(*net.TCPConn).SetLinger(0)
		_ = c.Close()
		return len(hung.seen()) > 0
	})
	poll.Until(t, "the client has left", func() bool { return g.Load().Inflight == 0 })
	before := len(hung.seen())
	for range 20 { // a request to the hung endpoint would get no response
		g.dial(t).send(get).answer("GET")
		poll.True(t, func() bool { return g.Load().Inflight == 0 })
	}
	thaw()
	poll.Until(t, "the endpoint gets requests again", func() bool {
		g.dial(t).send(get).answer("GET")
		return len(hung.seen()) > before
	})
}

func TestADrainedEndpointIsNotWaitingForItsFirstCheck(t *testing.T) {
	t.Parallel()
	loading := startService(t, "loading")
	loading.checkStatus.Store(503)
	with := func(weight int) *routetable.Spec {
		spec := toUpstream(loading.addr)
		spec.Upstreams[0].HealthCheck, spec.Upstreams[0].Endpoints[0].Weight = quickCheck(), &weight
		return spec
	}
	g := startGateway(t, dataplane.Config{}, with(0))
	if got := g.Upstreams()[0]; got.State != "closed" {
		t.Errorf("the drained endpoint is %s: %s", got.State, got.Reason)
	}
	g.publish(t, with(100))
	if got := g.Upstreams()[0].State; got != "unhealthy" {
		t.Errorf("the undrained endpoint is %s before it has passed a check", got)
	}
}

func TestAnUnhealthyEndpointStaysOutWhenItsProtocolChanges(t *testing.T) {
	t.Parallel()
	sick := startService(t, "sick")
	with := func(protocol string) *routetable.Spec {
		spec := inTurn(protocol, sick.addr)
		spec.Upstreams[0].HealthCheck = quickCheck()
		return spec
	}
	g := startGateway(t, dataplane.Config{}, with("http1"))
	g.awaitHealthy(t)
	sick.checkStatus.Store(503)
	poll.Until(t, "its check fails", func() bool { return g.Upstreams()[0].State == "unhealthy" })
	g.publish(t, with("h2c"))
	if got := g.Upstreams()[0].State; got != "unhealthy" {
		t.Errorf("it is %s", got)
	}
}

func TestAnEndpointOfAnotherRegionIsALastResort(t *testing.T) {
	t.Parallel()
	far := startService(t, "maintenance")
	far.status.Store(503)
	spec := inUS(far.addr)
	spec.Upstreams[0].Failover = &routetable.Failover{Via: "direct"}
	g := startGateway(t, dataplane.Config{Region: "eu"}, spec)
	c := g.dial(t)
	ask := func() {
		if _, body, _ := c.send(postHi).answer("POST"); body != "maintenance" {
			t.Fatalf("got %s", body)
		}
	}
	poll.Until(t, "no region has a share", func() bool {
		ask()
		return !slices.ContainsFunc(g.RegionSplits()[0].Regions, func(r dataplane.RegionShare) bool { return r.Share > 0 })
	})
	ask()
}

func TestAnEndpointThatStartsLateIsNoOutageOfItsRegion(t *testing.T) {
	t.Parallel()
	with := func(addrs ...string) *routetable.Spec {
		spec := inTurn("http1", addrs...)
		spec.Upstreams[0].Failover = &routetable.Failover{Via: "direct"}
		spec.Upstreams[0].Endpoints[0].Region = "us"
		return spec
	}
	far, near := startService(t, "far"), startService(t, "near")
	g := startGateway(t, dataplane.Config{Region: "eu"}, with(far.addr, near.addr, nobodyListens))
	c, atHome := g.dial(t), func() float64 { return g.RegionSplits()[0].Regions[0].Share }
	poll.True(t, func() bool {
		c.send(get).answer("GET")
		return atHome() < 1
	})
	g.publish(t, with(far.addr, near.addr, startService(t, "late").addr))
	poll.Until(t, "the region serves all its requests", func() bool { return atHome() == 1 })
}

// A new connection shows whether the endpoint still runs, which the silent one does not.
func TestAConnectionIsNotReusedAfterAClientGaveUpInSilence(t *testing.T) {
	t.Parallel()
	arrived := make(chan string, 1)
	g := startGateway(t, dataplane.Config{}, startHTTP2Upstream(t, func(_ http.ResponseWriter, r *http.Request) {
		arrived <- r.RemoteAddr
		if r.URL.Path == "/hang" {
			<-r.Context().Done()
		}
	}))
	g.dial(t).send(get).answer("GET")
	<-arrived
	c := g.dial(t).send("GET /hang HTTP/1.1\r\nHost: a\r\n\r\n")
	silent := <-arrived
	time.Sleep(600 * time.Millisecond) // a shorter wait means nothing
	_ = c.Conn.(*net.TCPConn).SetLinger(0)
	_ = c.Close()
	poll.Until(t, "the client has left", func() bool { return g.Load().Inflight == 0 })
	g.dial(t).send(get).answer("GET")
	if <-arrived == silent {
		t.Error("the next request used the silent connection")
	}
}
