package proxy_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/poll"
)

// hosts is a resolver for a few names.
type hosts struct {
	mu    sync.Mutex // guards the rest
	names map[string][]string
}

func (h *hosts) set(name string, addresses ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.names == nil {
		h.names = map[string][]string{}
	}
	h.names[name] = addresses
}

func (h *hosts) lookup(_ context.Context, name string) (all []netip.Addr, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, address := range h.names[name] {
		all = append(all, netip.MustParseAddr(address))
	}
	if all == nil {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return all, nil
}

// onOnePort starts an endpoint at each address, all at one port, and returns that. Each
// responds with its address.
func onOnePort(t *testing.T, addresses ...string) (port string) {
	t.Helper()
	needs.LoopbackAddresses(t)
	listeners, port := listenAt(t, addresses)
	for i, address := range addresses {
		up := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, address)
		}))
		_ = up.Listener.Close()
		up.Listener, up.Config.Protocols = listeners[i], new(http.Protocols)
		up.Config.Protocols.SetHTTP1(true)
		up.Config.Protocols.SetUnencryptedHTTP2(true)
		up.Start()
		t.Cleanup(up.Close)
	}
	return port
}

// listenAt listens at each address, at one port that is free at all of them.
func listenAt(t *testing.T, addresses []string) (all []net.Listener, port string) {
	t.Helper()
	for range 20 {
		all, port = nil, "0"
		for _, address := range addresses {
			ln, err := net.Listen("tcp", net.JoinHostPort(address, port))
			if err != nil {
				t.Log(err)
				break
			}
			all = append(all, ln)
			_, port, _ = net.SplitHostPort(ln.Addr().String())
		}
		if len(all) == len(addresses) {
			return all, port
		}
		for _, ln := range all {
			_ = ln.Close()
		}
	}
	t.Fatal("no port is free at all addresses")
	return nil, ""
}

//test:long
func TestEachAddressOfANameGetsItsPartOfTheWeight(t *testing.T) {
	t.Parallel()
	port := onOnePort(t, "127.0.0.2", "127.0.0.3", "127.0.0.4")
	names := &hosts{}
	names.set("pool.test", "127.0.0.2", "127.0.0.3")
	spec := toUpstream("pool.test:"+port, "127.0.0.4:"+port)
	spec.Upstreams[0].Balance = &routetable.Balance{Policy: "round_robin"}
	g := startGateway(t, dataplane.Config{Resolve: names.lookup}, spec)
	if got := g.got(t, 40); got["127.0.0.2"] != 10 || got["127.0.0.3"] != 10 || got["127.0.0.4"] != 20 {
		t.Errorf("got %v", got)
	}
	if all := g.Upstreams(); len(all) != 2 || all[0].Endpoint != "http://pool.test:"+port || all[0].State != "closed" || all[0].Weight != 100 {
		t.Errorf("the status shows %+v", all)
	}
}

func TestANameIsFollowedWhileItsConnectionsAreInUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.startEndpoints("127.0.0.2", "127.0.0.3")
		names := &hosts{}
		names.set("move.test", "127.0.0.2")
		g := n.startGateway(dataplane.Config{Resolve: names.lookup}, toUpstream("move.test:80"))
		if got := g.got(t, 3); got["127.0.0.2"] != 3 {
			t.Fatalf("got %v", got)
		}
		names.set("move.test", "127.0.0.3")
		begun := time.Now()
		for g.got(t, 1)["127.0.0.3"] == 0 {
			if time.Since(begun) > 15*time.Second {
				t.Fatal("after 15 s requests still go to the old address")
			}
			time.Sleep(50 * time.Millisecond)
		}
		names.set("move.test") // vanishes
		time.Sleep(3 * time.Second)
		if got := g.got(t, 10); got["127.0.0.3"] != 10 {
			t.Errorf("with the name gone: %v", got)
		}
	})
}

func TestANameThatCannotBeReachedIsLookedUpAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.startEndpoints("127.0.0.2")
		names := &hosts{}
		names.set("move.test", "127.0.0.5")
		g := n.startGateway(dataplane.Config{Resolve: names.lookup}, toUpstream("move.test:80"))
		names.set("move.test", "127.0.0.2")
		begun := time.Now()
		for g.got(t, 1)["127.0.0.2"] == 0 {
			if time.Since(begun) > 6*time.Second { // a lookup on time comes after 9
				t.Fatal("it waits for the next lookup on time")
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}

// partly is a network in which some addresses lead nowhere: they refuse, or hang.
type partly struct {
	*virtualNet

	mu    sync.Mutex // guards the rest
	hangs map[string]bool
}

func (p *partly) set(address string, hangs bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hangs == nil {
		p.hangs = map[string]bool{}
	}
	p.hangs[address] = hangs
}

func (p *partly) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	p.mu.Lock()
	hangs := p.hangs[host]
	p.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
	}
	return p.virtualNet.dial(ctx, network, address)
}

func TestADeadAddressCostsNoRequest(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"http1", "h2c"} {
		for _, hangs := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, it hangs: %v", protocol, hangs), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					n := newVirtualNet(t)
					n.startEndpoints("127.0.0.2")
					names, network := &hosts{}, &partly{virtualNet: n}
					names.set("pool.test", "127.0.0.2", "127.0.0.5", "127.0.0.6")
					network.set("127.0.0.5", hangs)
					network.set("127.0.0.6", hangs)
					spec := toUpstream("pool.test:80")
					spec.Upstreams[0].Protocol, spec.Upstreams[0].Retries = protocol, &routetable.Retries{Attempts: 1}
					g := n.startGateway(dataplane.Config{Resolve: names.lookup, Dial: network.dial}, spec)
					var clients sync.WaitGroup
					for range 20 {
						clients.Go(func() {
							begun := time.Now()
							a, body, err := g.dial(t).send("POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\nhi").answer("POST")
							if err != nil || a.StatusCode != 200 || time.Since(begun) > 5*time.Second {
								t.Errorf("%v %d %s after %v", err, a.StatusCode, body, time.Since(begun))
							}
						})
					}
					clients.Wait()
					poll.Until(t, "the others are left out", func() bool {
						return g.got(t, 1)["127.0.0.2"] == 1 && strings.Count(g.log.String(), "address left out") == 2
					})
					if e := g.Upstreams()[0]; e.State != "closed" || e.Reason != "" {
						t.Errorf("the status shows %+v", e)
					}
				})
			})
		}
	}
}

func TestAnAddressThatDiesIsLeftOutUntilItIsBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.startEndpoints("127.0.0.2", "127.0.0.3")
		names, network := &hosts{}, &partly{virtualNet: n}
		names.set("pool.test", "127.0.0.2", "127.0.0.3")
		spec := toUpstream("pool.test:80")
		spec.Upstreams[0].Balance = &routetable.Balance{Policy: "round_robin"}
		g := n.startGateway(dataplane.Config{Resolve: names.lookup, Dial: network.dial}, spec)
		if got := g.got(t, 10); len(got) != 2 {
			t.Fatalf("got %v", got)
		}
		g.publish(t, toUpstream("127.0.0.9:1")) // ends the connections
		network.set("127.0.0.3", true)
		g.publish(t, spec)
		if got := g.got(t, 10); got["127.0.0.2"] != 10 {
			t.Errorf("with one dead: %v", got)
		}
		network.set("127.0.0.3", false)
		poll.Until(t, "it is back", func() bool { return g.got(t, 1)["127.0.0.3"] == 1 })
	})
}

func TestEachAddressHasHealthOfItsOwn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.startEndpoints("127.0.0.2")
		startServiceOn(t, n.listen("127.0.0.3", "80"), "127.0.0.3").checkStatus.Store(500)
		names := &hosts{}
		names.set("pool.test", "127.0.0.2", "127.0.0.3")
		spec := toUpstream("pool.test:80")
		spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/healthz", Interval: routetable.Duration(200 * time.Millisecond), Timeout: routetable.Duration(200 * time.Millisecond)}
		g := n.startGateway(dataplane.Config{Resolve: names.lookup}, spec)
		poll.Until(t, "one is out", func() bool { return strings.Contains(g.Upstreams()[0].Reason, "127.0.0.3: health check fails") })
		if got := g.got(t, 20); got["127.0.0.2"] != 20 {
			t.Errorf("got %v", got)
		}
		if e := g.Upstreams()[0]; e.State != "closed" {
			t.Errorf("the endpoint is %s: %s", e.State, e.Reason)
		}
		said := g.Verdicts()
		if len(said) != 3 || said[2].Address != failover.AllAddresses || said[2].Check != failover.CheckUp || said[1].Address != "127.0.0.3" || said[1].Check != failover.CheckDown {
			t.Errorf("the mesh is told %+v", said)
		}
	})
}

func TestAClientStaysWithOneAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		n.startEndpoints("127.0.0.2", "127.0.0.3")
		names := &hosts{}
		names.set("pool.test", "127.0.0.2")
		spec := stickyTo("pool.test:80")
		g := n.startGateway(dataplane.Config{Resolve: names.lookup, Secret: oneSecret}, spec)
		_, cookie, _ := g.visit(t, "")
		names.set("pool.test", "127.0.0.2", "127.0.0.3")
		poll.Until(t, "the second address is used", func() bool { who, _, _ := g.visit(t, ""); return who == "127.0.0.3" })
		for i := range 20 { // with the cookie of when there was one
			who, after, _ := g.visit(t, cookie)
			if who != "127.0.0.2" || (after != cookie) != (i == 0) {
				t.Fatalf("visit %d: went to %s, with cookie %q and then %q", i+1, who, cookie, after)
			}
			cookie = after
		}
		other := n.startGateway(dataplane.Config{Resolve: names.lookup, Secret: oneSecret}, spec)
		for range 20 {
			if who, _, set := other.visit(t, cookie); who != "127.0.0.2" || set != "" {
				t.Fatalf("at another node it went to %s, which set %q", who, set)
			}
		}
	})
}

//test:long
func TestACopyGoesToAnAddressThatCanBeReached(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"http1", "h2c"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			port := onOnePort(t, "127.0.0.2")
			up := named(t, "a")
			names := &hosts{}
			names.set("pool.test", "127.0.0.2", "127.0.0.5", "127.0.0.6")
			spec := toUpstream(addressOf(up.URL))
			spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: "copies", Protocol: protocol, Endpoints: []routetable.Endpoint{{URL: "http://pool.test:" + port}}})
			spec.Routes[0].Mirror = &routetable.Mirror{Upstream: "copies", Percent: 100}
			g := startGateway(t, dataplane.Config{Resolve: names.lookup}, spec)
			g.got(t, 20)
			poll.Until(t, "all copies were sent", func() bool { return g.tally(t, "meshgw_mirrored_requests_total", "sent") == 20 })
		})
	}
}
