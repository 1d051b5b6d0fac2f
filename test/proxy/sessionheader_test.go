package proxy_test

import (
	"cmp"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/poll"
)

// serveSessions runs a server that issues the session id "id.NAME" and echoes it later. It answers with its name and
// the id that it received.
func serveSessions(t *testing.T, name string, ln net.Listener) {
	t.Helper()
	server := &httptest.Server{Listener: ln, Config: &http.Server{Protocols: new(http.Protocols), ReadHeaderTimeout: patience}}
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("Mcp-Session-Id")
		w.Header().Set("Mcp-Session-Id", cmp.Or(id, "id."+name))
		_, _ = io.WriteString(w, name+" got "+id)
	})
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
}

// sessionServers starts a server with sessions for each name. It returns a spec with sticky sessions by their header.
func sessionServers(t *testing.T, protocol string, names ...string) *routetable.Spec {
	t.Helper()
	var addrs []string
	for _, name := range names {
		listeners, _ := listenAt(t, []string{"127.0.0.1"})
		serveSessions(t, name, listeners[0])
		addrs = append(addrs, listeners[0].Addr().String())
	}
	spec := inTurn(protocol, addrs...)
	spec.Upstreams[0].Balance.Sticky = &routetable.Sticky{Header: "MCP-Session-ID"}
	return spec
}

// call sends a request with a session id, unless that is empty. It returns the body and the id of the response.
func (g *gateway) call(t *testing.T, id string) (body, issued string) {
	t.Helper()
	head := "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n"
	if id != "" {
		head += "Mcp-Session-Id: " + id + "\r\n"
	}
	resp, body, _ := g.dial(t).send(head + "\r\n").answer("POST")
	if cookie := resp.Header.Get("Set-Cookie"); cookie != "" {
		t.Errorf("the response sets the cookie %s", cookie)
	}
	return body, resp.Header.Get("Mcp-Session-Id")
}

func TestASessionIDLeadsToItsEndpointAtEveryNode(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocol(t, func(t *testing.T, protocol string) {
		t.Helper()
		spec := sessionServers(t, protocol, "a", "b", "c")
		one, other := startGateway(t, dataplane.Config{Secret: oneSecret}, spec), startGateway(t, dataplane.Config{Secret: oneSecret}, spec)
		for range 3 {
			body, id := one.call(t, "")
			home := body[:1]
			if !regexp.MustCompile(`^mg\.[A-Za-z0-9_-]{22}\.id\.` + home + `$`).MatchString(id) {
				t.Fatalf("the session id of %s is %q", home, id)
			}
			for _, g := range []*gateway{other, one, other, one} {
				if body, again := g.call(t, id); body != home+" got id."+home || again != id {
					t.Errorf("session %s: %q with the id %s", id, body, again)
				}
			}
		}
	})
}

func TestAServiceGetsItsOwnIDWhateverTheClientSends(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, sessionServers(t, "http1", "a"))
	for sent, want := range map[string]string{
		"plain":                         "plain",
		"mg.short.x":                    "mg.short.x",
		"mg.AAAAAAAAAAAAAAAAAAAAAA.":    "mg.AAAAAAAAAAAAAAAAAAAAAA.",
		"mg.AAAAAAAAAAAAAAAAAAAAAA.old": "old", // of an endpoint that was removed
	} {
		if body, _ := g.call(t, sent); body != "a got "+want {
			t.Errorf("sent %s: %s, want %s", sent, body, want)
		}
	}
}

func TestASessionIDLeadsToAnotherRegion(t *testing.T) {
	t.Parallel()
	spec := sessionServers(t, "http1", "a", "b", "c")
	for i, region := range []string{"us", "us", "eu"} {
		spec.Upstreams[0].Endpoints[i].Region = region
	}
	us, eu := startLinked(t, "us-1", "us", spec, nil), startLinked(t, "eu-1", "eu", spec, nil)
	eu.knows("eu-1", "eu", "us-1", "us", us.link, 0) // a region without spare capacity keeps its sessions
	for range 2 {
		body, id := us.call(t, "")
		want := body[:1] + " got id." + body[:1]
		poll.Until(t, "eu knows the way to us", func() bool {
			body, _ := eu.call(t, id)
			return body == want
		})
		for range 4 {
			if body, again := eu.call(t, id); body != want || again != id {
				t.Errorf("session %s: %q with the id %s", id, body, again)
			}
		}
	}
}

func TestADrainedEndpointCanKeepItsSessions(t *testing.T) {
	t.Parallel()
	spec := sessionServers(t, "http1", "a", "b")
	g := startGateway(t, dataplane.Config{}, spec)
	ids := map[string]string{}
	for range 2 {
		body, id := g.call(t, "")
		ids[body[:1]] = id
	}
	for _, tt := range []struct {
		keep bool
		want string
	}{{true, "a got id.a"}, {false, "b got id.a"}} {
		drained := spec.Upstreams[0]
		drained.Endpoints = []routetable.Endpoint{{URL: drained.Endpoints[0].URL, Weight: new(0), KeepSessions: tt.keep}, drained.Endpoints[1]}
		g.publish(t, &routetable.Spec{Upstreams: []routetable.Upstream{drained}, Routes: spec.Routes})
		for range 4 {
			session, _ := g.call(t, ids["a"])
			if fresh, _ := g.call(t, ""); session != tt.want || fresh != "b got " {
				t.Errorf("keep_sessions %v: %q for the session and %q for a new client", tt.keep, session, fresh)
			}
		}
	}
}

func TestTimeoutsInAnotherRegionMoveNoSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		far := n.startService("far")
		spec := stickyTo(far.addr, n.startService("near").addr)
		spec.Upstreams[0].Endpoints[0].Region, spec.Upstreams[0].Endpoints[1].Region = "us", "eu"
		us := n.startLinked("us-1", "us", spec)
		_, cookie, _ := us.visit(t, "")
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(400 * time.Millisecond))}
		eu := n.startLinked("eu-1", "eu", spec)
		eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
		far.hangs.Store(true)
		for range 7 { // five timeouts open the breaker of the link
			resp, body, _ := eu.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nCookie: " + cookie + "\r\n\r\n").answer("GET")
			if body == "near" {
				t.Fatalf("the session has moved, with the cookie %s", resp.Header.Get("Set-Cookie"))
			}
		}
	})
}

//test:long
func TestASessionIDLeadsToAnAddressOfAHostNameInAnotherRegion(t *testing.T) {
	t.Parallel()
	needs.LoopbackAddresses(t)
	addresses, names := []string{"127.0.0.2", "127.0.0.3"}, &hosts{}
	names.set("pool.test", addresses...)
	listeners, port := listenAt(t, addresses)
	for _, ln := range listeners {
		host, _, _ := net.SplitHostPort(ln.Addr().String())
		serveSessions(t, host, ln)
	}
	spec := sessionServers(t, "http1", "near")
	u := &spec.Upstreams[0]
	u.Endpoints = []routetable.Endpoint{{URL: u.Endpoints[0].URL, Region: "eu"}, {URL: "http://pool.test:" + port, Region: "us"}}
	us := startLinkedWith(t, dataplane.Config{Node: "us-1", Region: "us", Resolve: names.lookup}, spec, nil)
	eu := startLinked(t, "eu-1", "eu", spec, nil)
	eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
	ids := map[string]string{}
	poll.Until(t, "both addresses have issued an id", func() bool {
		body, id := us.call(t, "")
		ids[body[:len("127.0.0.2")]] = id
		return len(ids) == 2
	})
	for range 2 { // the first id may be from before the name was resolved
		body, id := us.call(t, "")
		ids[body[:len("127.0.0.2")]] = id
	}
	for home, id := range ids {
		for range 4 {
			if body, again := eu.call(t, id); body != home+" got id."+home || again != id {
				t.Errorf("session %s: %q with the id %s", id, body, again)
			}
		}
	}
}
