package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// What is sent once only, a POST, fails where its endpoint dies meanwhile: none does
// after a drain said that the endpoint can be stopped.
//
//test:http2
func TestADrainedEndpointCanBeKilled(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	one, two := startEndpoint(t, 100*time.Millisecond), startEndpoint(t, 100*time.Millisecond)
	routes := w.save("routes.yaml", fmt.Appendf(nil, `upstreams: [{name: all, failover: {enabled: false}, endpoints: [{url: "http://%s"}, {url: "http://%s"}]}]
routes: [{name: all, upstream: all}]
`, one.addr, two.addr))
	a := w.start("a", "--routes", routes)
	b, c := w.start("b", "--join", a.listen.Gossip), w.start("c", "--join", a.listen.Gossip)
	allSee(t, a, b, c)
	serve(t, a, b, c)
	load := startLoad(t, http.MethodPost, "/", 60, a, b, c)
	url, admin := "http://"+one.addr, "http://"+b.listen.Admin
	for range 2 {
		if out := w.run("meshgw", "endpoint", "drain", url, "--admin", admin); !strings.Contains(out, "can be stopped: no node sends requests to it (3 nodes checked)") {
			t.Errorf("drain: %s", out)
		}
		one.kill()
		before := len(load.soFar())
		eventually(t, "requests go on", func() error {
			if n := len(load.soFar()) - before; n < 30 {
				return fmt.Errorf("%d answered", n)
			}
			return nil
		})
		one.start()
		w.run("meshgw", "endpoint", "undrain", url, "--admin", admin)
	}
	if results := load.stop(); count(results, failed) > 0 {
		t.Errorf("%d of %d requests failed", count(results, failed), len(results))
	}
	_ = c.Freeze() // and may send to it once it goes on
	defer func() { _ = c.Thaw() }()
	out, err := w.try("meshgw", "endpoint", "drain", url, "--admin", admin, "--timeout", "1s")
	if exitCode(err) != 1 || !strings.Contains(out, "c does not respond and may still send requests") {
		t.Errorf("beside a node that does not answer: exit %d, %s", exitCode(err), out)
	}
	if out, err := w.try("meshgw", "endpoint", "drain", "http://192.0.2.1", "--admin", admin); exitCode(err) != 1 || !strings.Contains(out, "no upstream has an endpoint") {
		t.Errorf("of no upstream: exit %d, %s", exitCode(err), out)
	}
}

func TestADrainCanKeepSessionsAndUndrainRestoresTheWeight(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	url, plain := upstream(t, "forum").URL, upstream(t, "plain").URL
	a := w.start("a", "--routes", w.save("routes.yaml", fmt.Appendf(nil, `upstreams:
  - {name: forum, balance: {sticky: {}}, endpoints: [{url: %q, weight: 7}]}
  - {name: plain, endpoints: [%q]}
routes: [{name: forum, upstream: forum}]
`, url, plain)))
	serve(t, a)
	_, cookie, err := a.visit("")
	if err != nil {
		t.Fatal(err)
	}
	admin := "--admin=http://" + a.listen.Admin
	isServed := func(cookie string) bool {
		who, _, err := a.visit(cookie)
		return err == nil && who == "forum"
	}
	if out := w.run("meshgw", "endpoint", "drain", url, "--keep-sessions", admin); !strings.Contains(out, "gets no new clients") || !isServed(cookie) || isServed("") {
		t.Errorf("want only the session to be served after: %s", out)
	}
	if out := w.run("meshgw", "status", admin); !strings.Contains(out, "sessions only") {
		t.Errorf("the status does not say that sessions go on: %s", out)
	}
	if out := w.run("meshgw", "endpoint", "drain", url, admin); !strings.Contains(out, "can be stopped") || isServed(cookie) {
		t.Errorf("want no session to be served after: %s", out)
	}
	controller, err := api.New(a.listen.Admin, "", nil)
	for i := 0; err == nil && i < 55; i++ { // makes the table before the drain too old to be shown
		_, err = controller.Apply(t.Context(), fmt.Appendf(nil, "routes: [{name: busy, hosts: [h%d.example], respond: {status: 200}}]", i), api.ApplyOptions{Source: "busy"})
	}
	if err != nil {
		t.Fatal(err)
	}
	if out := w.run("meshgw", "endpoint", "undrain", url, admin); !strings.Contains(out, "has weight 7") {
		t.Errorf("undrain: %s", out)
	}
	if out, err := w.try("meshgw", "endpoint", "drain", plain, "--keep-sessions", admin); exitCode(err) != 1 || !strings.Contains(out, "has no sessions to keep") {
		t.Errorf("without sticky sessions: exit %d, %s", exitCode(err), out)
	}
}

func TestADrainCanBeLimitedToUpstreamsAndOutlastsDeploys(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	n := startWeightedNode(t, w)
	says := func(code int, want string, args ...string) {
		t.Helper()
		out, err := w.try("meshgw", append(args, "--admin", n.listen.Admin)...)
		if exitCode(err) != code || !strings.Contains(out, want) {
			t.Errorf("%q: got the exit code %d and %q, want %d and %q", args, exitCode(err), out, code, want)
		}
	}
	n.setWeight("shop", 5)
	n.setWeight("search", 7)
	says(2, "--upstream is empty", "endpoint", "drain", sharedEndpoint, "--upstream", "")
	says(1, `no upstream "typo"`, "endpoint", "drain", sharedEndpoint, "--upstream", "shop,typo")
	n.wantWeights(5, 7)

	says(1, "other upstreams still use it: search", "endpoint", "drain", sharedEndpoint, "--upstream", "shop", "-m", "new disk")
	n.setWeight("shop", 6)
	n.wantWeights(0, 7)
	says(0, "new disk", "endpoint", "drains")
	if out, _ := w.try("meshgw", "doctor", "--admin", n.listen.Admin); !strings.Contains(out, sharedEndpoint+" --upstream shop") {
		t.Errorf("the doctor does not name the drain:\n%s", out)
	}

	says(0, "can be stopped", "endpoint", "drain", sharedEndpoint)
	says(1, "stays drained", "endpoint", "undrain", sharedEndpoint, "--upstream", "search")
	says(0, "", "routes", "rollback", "2")
	n.wantWeights(0, 0)

	n.setWeight("search", 0) // a drain of the other kind
	says(0, "has weight 7", "endpoint", "undrain", sharedEndpoint)
	n.wantWeights(5, 7)
	says(0, "there are no drains", "endpoint", "drains")
}
