package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// This file compares a node and Envoy on what single, small requests do not show.

// startChecksums starts a service that responds with the checksum of the body, and with as many header fields as the
// query says. It keeps no connection open, so no request can cross its death.
func startChecksums(t *testing.T) *httptest.Server {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var fields int
		fmt.Sscan(r.URL.RawQuery, &fields)
		for i := range fields {
			w.Header().Add("X-Field", fmt.Sprint(i))
		}
		fmt.Fprint(w, crc32.ChecksumIEEE(body))
	}))
	s.Listener.Close()
	var err error
	if s.Listener, err = rig.Listen(fmt.Sprint("127.0.0.1:", rig.FreePort(t))); err != nil { // no other test gets the port
		t.Fatal(err)
	}
	s.Config.SetKeepAlivesEnabled(false)
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func upload(address, target string, body []byte) string {
	response, err := http.Post("http://"+address+target, "application/octet-stream", bytes.NewReader(body))
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %.100s %d %v", response.StatusCode, text, len(response.Header["X-Field"]), err)
}

func TestRealEnvoyAnswersLargeRequestsLikeANodeWhileEndpointsDie(t *testing.T) {
	t.Parallel()
	const rounds = 4
	n := startNodeForEnvoy(t, "a", "eu")
	r := rand.New(rand.NewPCG(*comparisonSeed, 1))
	survivor := startChecksums(t)
	var upstreams, routes list
	var dying []*httptest.Server
	for i := range rounds {
		name := fmt.Sprint("u", i)
		dying = append(dying, startChecksums(t))
		upstreams = append(upstreams, object{
			"name":      name,
			"endpoints": list{dying[i].URL, survivor.URL},
			"balance":   object{"policy": "round_robin"},
		})
		routes = append(routes, object{"name": name, "match": list{object{"path": "/" + name}}, "upstream": name})
	}
	if err := tryApply(t, n, upstreams, routes); err != nil {
		t.Fatal(err)
	}
	envoy := startEnvoy(t, startFeeder(t, n, "--envoy"))
	data := make([]byte, 10<<20)
	rand.NewChaCha8([32]byte{}).Read(data)
	for i := range rounds {
		for step := range 5 {
			if step == 1 {
				dying[i].Close()
			}
			body := data[:len(data)>>(2*i)-r.IntN(1000)]
			fields := r.IntN(250)
			target := fmt.Sprintf("/u%d?%d", i, fields)
			want := fmt.Sprintf("200 %d %d <nil>", crc32.ChecksumIEEE(body), fields)
			// Envoy goes first, so that the node does not yet know of the death.
			if byEnvoy, byNode := upload(envoy.address, target, body), upload(n.Listen.HTTP, target, body); byEnvoy != want || byNode != want {
				t.Errorf("%d bytes to %s:\nwant:  %s\nnode:  %s\nEnvoy: %s", len(body), target, want, byNode, byEnvoy)
			}
		}
	}
}

func TestRealEnvoyServesHTTP10WithoutAHost(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	n.Apply(openRoute(startService(t, "app")))
	for _, address := range []string{n.Listen.HTTP, startEnvoy(t, startFeeder(t, n, "--envoy")).address} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(poll.Patience))
		io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n")
		if got, _ := io.ReadAll(conn); !bytes.Contains(got, []byte(" 200 OK\r\n")) {
			t.Errorf("%s: got %q", address, got)
		}
		conn.Close()
	}
}

// withAddresses returns a node whose status shows endpoints as host names with several addresses. A node reads only the
// resolver files of the system, which a test cannot change.
func withAddresses(t *testing.T, n *nodetest.Node, byURL map[string][]api.EndpointAddress) *nodetest.Node {
	t.Helper()
	admin, _ := url.Parse(n.Admin.Base())
	mux := http.NewServeMux()
	mux.Handle("/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(admin) }})
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, r *http.Request) {
		status, err := n.Admin.Status(r.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		for _, u := range status.Upstreams {
			for i, e := range u.Endpoints {
				u.Endpoints[i].Addresses = byURL[e.URL]
				u.Endpoints[i].URL = strings.Replace(e.URL, "127.0.0.1", "app.test", 1)
			}
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(status)
	})
	front := httptest.NewServer(mux)
	t.Cleanup(front.Close)
	client, err := api.New(front.URL, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	return &nodetest.Node{Admin: client}
}

func TestRealEnvoyWeighsNamesWithSeveralAddressesLikeANode(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	needs.LoopbackAddresses(t)
	r := rand.New(rand.NewPCG(*comparisonSeed, 2))
	addresses := map[string][]api.EndpointAddress{}
	var endpoints list
	for i, name := range []string{"heavy", "light"} {
		first := startService(t, name)
		port := netip.MustParseAddrPort(first.Listener.Addr().String()).Port()
		endpoints = append(endpoints, object{"url": first.URL, "weight": []int{9, 1}[i]})
		addresses[first.URL] = []api.EndpointAddress{{IP: netip.MustParseAddr("127.0.0.20")}} // unhealthy
		for i := range 2 + r.IntN(4) {
			ip := netip.AddrFrom4([4]byte{127, 0, 0, byte(21 + i)})
			ln, err := net.Listen("tcp", netip.AddrPortFrom(ip, port).String())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { ln.Close() })
			go http.Serve(ln, first.Config.Handler)
			addresses[first.URL] = append(addresses[first.URL], api.EndpointAddress{IP: ip, Healthy: true})
		}
	}
	upstream := object{"name": "app", "endpoints": endpoints, "balance": object{"policy": "round_robin"}}
	if err := tryApply(t, n, list{upstream}, list{object{"name": "app", "upstream": "app"}}); err != nil {
		t.Fatal(err)
	}
	envoy := startEnvoy(t, startFeeder(t, withAddresses(t, n, addresses), "--envoy"))
	envoy.await(t, get("/"), "light", true)
	lightShare := func(address string) (share float64) {
		const requests = 300
		for range requests {
			if get("/").send(address).Service == "light" {
				share += 1.0 / requests
			}
		}
		return share
	}
	if byNode, byEnvoy := lightShare(n.Listen.HTTP), lightShare(envoy.address); math.Abs(byNode-byEnvoy) > 0.03 {
		t.Errorf("the light endpoint gets %.2f of the requests at a node, and %.2f at Envoy", byNode, byEnvoy)
	}
}

func TestRealEnvoyReconnectsWithALargeTableAndLearnsAGuard(t *testing.T) {
	t.Parallel()
	const routeCount, upstreamCount = 20_000, 3400 // the names of these upstreams make a request of over 1 MiB
	n := startNodeForEnvoy(t, "a", "eu")
	service := startService(t, "app")
	var upstreams, routes list
	nameOf := func(i int) string { return fmt.Sprintf("u%0*d", routetable.MaxName-1, i%upstreamCount) }
	for i := range upstreamCount {
		upstreams = append(upstreams, object{"name": nameOf(i), "endpoints": list{service.URL}})
	}
	for i := range routeCount {
		routes = append(routes, object{
			"name":     fmt.Sprint("r", i),
			"hosts":    list{fmt.Sprintf("h%d.example", i%50)},
			"match":    list{object{"path": fmt.Sprint("/r", i), "methods": list{"GET"}}},
			"upstream": nameOf(i),
		})
	}
	if err := tryApply(t, n, upstreams, routes); err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	f := startFeeder(t, n, "--envoy", "--listen", address)
	envoy := startEnvoy(t, f)
	first := request{method: "GET", target: "/r0", host: "h0.example"}
	envoy.await(t, first, "app", true)

	awaitEnvoys(t, n, 1)
	f.Kill()
	guard := fmt.Sprintf("routes: [{name: r0, hosts: [h0.example], match: [{path: /r0}], upstream: %s, allow: {cidrs: [192.0.2.0/24]}}]", nameOf(0))
	if _, err := n.Admin.Apply(t.Context(), []byte(guard), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	f = startFeeder(t, n, "--envoy", "--listen", address)
	wait, err := n.Admin.WaitForRoutes(t.Context(), 1, api.WaitOptions{Wait: "all", Timeout: 2 * time.Minute})
	if err != nil || !wait.Done() {
		t.Fatalf("got %+v, %v", wait, err)
	}
	r := rand.New(rand.NewPCG(*comparisonSeed, 3))
	for _, i := range append(r.Perm(routeCount)[:50], 0) {
		ask := request{method: "GET", target: fmt.Sprint("/r", i), host: fmt.Sprintf("h%d.example", i%50)}
		if want, got := outcome(ask.send(n.Listen.HTTP)), outcome(ask.send(envoy.address)); got != want {
			t.Errorf("%+v:\nnode:  %s\nEnvoy: %s", ask, want, got)
		}
	}
	if got := first.send(envoy.address); got.status != 403 {
		t.Errorf("the guarded route: got %+v", got)
	}
	checkNoRejection(t, f)
}
