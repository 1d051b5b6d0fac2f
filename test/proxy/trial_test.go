package proxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/trial"
	"github.com/meshgw/meshgw/test/poll"
)

const previewSecret = "0123456789abcdef"

// tried is a gateway with a table on trial.
type tried struct {
	g      *gateway
	store  *replica.Store
	change *replica.PreparedEdit
	trial  dataplane.Trial
}

// try serves a table, and one on trial that has the objects of change, too. Clients are known by
// the header x-user.
func try(tb testing.TB, g *gateway, table, change *routetable.Spec, share trial.Share) *tried {
	tb.Helper()
	t := &tried{g: g, store: replica.NewStore("n1")}
	p, err := t.store.Prepare(replica.Edit{Spec: table})
	if err == nil {
		err = t.store.Commit(p)
	}
	if err == nil {
		t.change, err = t.store.Prepare(replica.Edit{Spec: change})
	}
	if err != nil {
		tb.Fatal(err)
	}
	t.trial = dataplane.Trial{Ref: "2@n1/5", Table: t.change.Table(), Key: "header:x-user", Preview: previewSecret, Counter: new(trial.Counter)}
	t.serve(share)
	return t
}

func (t *tried) serve(share trial.Share) {
	next := t.trial
	next.Split = (&trial.Trial{Seed: strings.Repeat("5", 32)}).Split(share)
	t.g.Publish(t.store.Table(), &next)
}

// get sends a request with header lines.
func (g *gateway) get(tb testing.TB, path string, lines ...string) (status int, body string) {
	tb.Helper()
	resp, body, err := g.dial(tb).send("GET " + path + " HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n" + strings.Join(append(lines, ""), "\r\n") + "\r\n").answer("GET")
	if err != nil {
		tb.Fatal(err)
	}
	return resp.StatusCode, body
}

func fixed(name, body string) *routetable.Spec {
	return &routetable.Spec{Routes: []routetable.Route{{Name: name, Match: []routetable.Match{{PathPrefix: "/" + name}}, Respond: &routetable.Respond{Status: 200, Body: body}}}}
}

func TestThePreviewHeaderGetsTheTableOnTrial(t *testing.T) {
	up := startRecorder(t, nil)
	table := fixed("a", "old")
	table.Routes = append(table.Routes, fixed("b", "same").Routes...)
	change := fixed("a", "new")
	change.Upstreams = toUpstream(up.addr).Upstreams
	change.Routes = append(change.Routes, routetable.Route{Name: "added", Match: []routetable.Match{{Path: "/added"}}, Upstream: "up"})
	g := startGateway(t, dataplane.Config{Requests: telemetry.NewRing(100, 1<<20)}, table)
	tr := try(t, g, table, change, 0)
	preview := dataplane.PreviewHeader + ": " + previewSecret
	for _, c := range []struct {
		path, header string
		status       int
		body         string
	}{
		{"/a", "x-a: b", 200, "old"},
		{"/a", preview, 200, "new"},
		{"/a", dataplane.PreviewHeader + ": wrong", 200, "old"},
		{"/b", preview, 200, "same"},
		{"/added", preview, 200, "ok"},
		{"/added", "x-a: b", 404, ""},
	} {
		if status, body := g.get(t, c.path, "x-b: 1", c.header); status != c.status || (c.body != "" && body != c.body) {
			t.Errorf("%s with %q: %d %q, want %d %q", c.path, c.header, status, body, c.status, c.body)
		}
	}
	if head := up.seen()[0]; strings.Contains(strings.ToLower(head), "x-meshgw") {
		t.Errorf("the endpoint sees the header:\n%s", head)
	}
	if c := tr.trial.Counter.Counts(); c.Candidate().Requests+c.Current().Requests != 0 {
		t.Errorf("previews are compared: %+v", c)
	}
	g.Publish(tr.store.Table(), nil)
	if _, body := g.get(t, "/a", preview); body != "old" {
		t.Errorf("after the trial: %q", body)
	}
}

func TestTheSameClientsGetTheTableOnTrialEverywhere(t *testing.T) {
	table, change := fixed("a", "old"), fixed("a", "new")
	g, other := startGateway(t, dataplane.Config{}, table), startGateway(t, dataplane.Config{}, table)
	tr := try(t, g, table, change, 2500)
	try(t, other, table, change, 2500)
	served := map[string]string{}
	got := 0
	for i := range 200 {
		user := fmt.Sprintf("x-user: %d", i)
		_, served[user] = g.get(t, "/a", user)
		if _, body := other.get(t, "/a", user); body != served[user] {
			t.Errorf("%s gets %q and %q", user, served[user], body)
		}
		if served[user] == "new" {
			got++
		}
	}
	if got < 30 || got > 70 {
		t.Errorf("%d of 200 users get the new table, want about 50", got)
	}
	poll.True(t, func() bool { c := tr.trial.Counter.Counts(); return c.Candidate().Requests+c.Current().Requests == 200 })
	if c := tr.trial.Counter.Counts(); c.Candidate().Requests != uint64(got) {
		t.Errorf("%d requests with the new table were counted, want %d", c.Candidate().Requests, got)
	}
	tr.serve(5000)
	for user, before := range served {
		if _, body := g.get(t, "/a", user); before == "new" && body != "new" {
			t.Errorf("%s loses the new table as the share grows", user)
		}
	}
}

// A route that leads to errors of a shared endpoint would open its breaker for all clients.
func TestFailuresOfATableOnTrialHurtNobodyElse(t *testing.T) {
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		if strings.HasPrefix(head, "GET /wrong") {
			return always("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n")(head, c, r)
		}
		return okay(head, c, r)
	})
	table := toUpstream(up.addr)
	change := &routetable.Spec{Routes: []routetable.Route{{Name: "all", Upstream: "up", Rewrite: &routetable.Rewrite{Path: "/wrong"}}}}
	g := startGateway(t, dataplane.Config{}, table)
	tr := try(t, g, table, change, 0)
	for range 30 {
		if status, _ := g.get(t, "/", dataplane.PreviewHeader+": "+previewSecret); status != 503 {
			t.Fatalf("the preview gets %d", status)
		}
		if status, _ := g.get(t, "/"); status != 200 {
			t.Fatalf("others get %d", status)
		}
	}
	for _, u := range g.Upstreams() {
		if u.State != "closed" {
			t.Errorf("%s is %s: %s", u.Endpoint, u.State, u.Reason)
		}
	}
	if len(g.Verdicts()) != 0 {
		t.Errorf("other nodes are told %+v", g.Verdicts())
	}
	g.Publish(tr.store.Table(), nil)
	if status, _ := g.get(t, "/"); status != 200 {
		t.Errorf("after the trial: %d", status)
	}
}

func TestAnAppliedTrialKeepsItsConnections(t *testing.T) {
	accepted := make(chan string, 100)
	up := startRecorder(t, nil)
	blue := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		accepted <- c.RemoteAddr().String()
		return okay(head, c, r)
	})
	table, change := toUpstream(up.addr), toUpstream(blue.addr)
	g := startGateway(t, dataplane.Config{}, table)
	tr := try(t, g, table, change, 0)
	g.get(t, "/", dataplane.PreviewHeader+": "+previewSecret)
	first := <-accepted
	poll.True(t, func() bool { return g.Load().Inflight == 0 }) // the connection is free again
	if err := tr.store.Commit(tr.change); err != nil {
		t.Fatal(err)
	}
	g.Publish(tr.store.Table(), nil)
	g.get(t, "/")
	if again := <-accepted; again != first {
		t.Errorf("a request after the trial opened a connection of its own")
	}
}

func TestAccessOnTrialAppliesToItsClients(t *testing.T) {
	table := fixed("a", "old")
	change := &routetable.Spec{Access: []routetable.Access{{Name: "closed", Deny: &routetable.CIDRs{CIDRs: []string{"127.0.0.0/8"}}}}}
	g := startGateway(t, dataplane.Config{}, table)
	tr := try(t, g, table, change, 0)
	tr.trial.All = true
	tr.serve(0)
	if status, _ := g.get(t, "/a", dataplane.PreviewHeader+": "+previewSecret); status != 403 {
		t.Errorf("the preview gets %d, want 403", status)
	}
	if status, _ := g.get(t, "/a"); status != 200 {
		t.Errorf("others get %d", status)
	}
}

func TestATableOnTrialUsesOtherRegionsThatHaveIt(t *testing.T) {
	up := startRecorder(t, nil)
	table, change := fixed("a", "old"), inUS(up.addr)
	change.Routes[0].Match = []routetable.Match{{PathPrefix: "/a/new"}}
	eu, us := startLinked(t, "eu-1", "eu", table, nil), startLinked(t, "us-1", "us", table, nil)
	try(t, eu.gateway, table, change, 0)
	meet := func(trials map[string]string) {
		peer := failover.Peer{ID: "us-1", Region: "us", Incarnation: 1, Weight: 100, Ready: true, Heard: time.Now()}
		eu.SetMesh(&dataplane.Mesh{
			View:  failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, []failover.Peer{peer}),
			Links: map[string]string{"us-1": us.link}, Trials: trials, Words: uint64(len(trials)),
		})
	}
	preview := dataplane.PreviewHeader + ": " + previewSecret
	meet(nil)
	if status, _ := eu.get(t, "/a/new", preview); status != 503 {
		t.Errorf("without a gateway that has the table: %d, want 503", status)
	}
	try(t, us.gateway, table, change, 0)
	meet(map[string]string{"us-1": "2@n1/5"})
	poll.True(t, func() bool { status, body := eu.get(t, "/a/new", preview); return status == 200 && body == "ok" })
	if status, body := eu.get(t, "/a/new"); status != 200 || body != "old" {
		t.Errorf("others get %d %q", status, body)
	}
}

func TestATunnelOfARouteOnTrialStaysOpen(t *testing.T) {
	up := startRecorder(t, func(_ string, c net.Conn, r *bufio.Reader) bool {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		line, _ := r.ReadString('\n')
		io.WriteString(c, "echo "+line)
		return false
	})
	table, change := fixed("a", "old"), toUpstream(up.addr)
	g := startGateway(t, dataplane.Config{}, table)
	tr := try(t, g, table, change, 0)
	c := g.dial(t).send("GET /ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" + dataplane.PreviewHeader + ": " + previewSecret + "\r\n\r\n")
	if head, err := readHead(c.r); err != nil || !strings.HasPrefix(head, "HTTP/1.1 101") {
		t.Fatalf("%v: %s", err, head)
	}
	g.Publish(tr.store.Table(), nil) // the trial ends
	if got := c.send("hello\n").rest(); got != "echo hello\n" {
		t.Errorf("through the tunnel came %q", got)
	}
}
