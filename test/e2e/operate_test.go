package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestANodeIsDrainedFromAnyNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--routes", w.routeFile("routes.yaml", "/", upstream(t, "one").URL))
	b := w.start("b", "--join", a.listen.Gossip)
	c := w.start("c", "--join", a.listen.Gossip)
	allSee(t, a, b, c)
	ready := func(p *process, want int) {
		t.Helper()
		resp, err := http.Get("http://" + p.listen.Admin + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: /readyz answers %d, want %d", p.name, resp.StatusCode, want)
		}
	}
	for range 2 { // each ask is a new one
		if out := w.run("meshgw", "drain", "b", "--admin", a.listen.Admin); !strings.HasPrefix(out, "b is draining\nA restart of b ends the drain") {
			t.Fatalf("%q", out)
		}
		ready(b, 503)
		ready(a, 200)
		if out := w.run("meshgw", "undrain", "b", "--admin", c.listen.Admin); out != "b is serving\n" {
			t.Fatalf("%q", out)
		}
		ready(b, 200)
	}
	if out := w.run("meshgw", "drain", "a", "--admin", a.listen.Admin); !strings.HasPrefix(out, "a is draining\nA restart of a ends the drain") {
		t.Fatalf("%q", out)
	}
	if a.metric("meshgw_drained_seconds") <= 0 || b.metric("meshgw_drained_seconds") != 0 {
		t.Error("the metrics do not show that a is drained, and b is not")
	}
	out, err := w.try("meshgw", "drain", "d", "--admin", a.listen.Admin)
	if exitCode(err) != 1 || !strings.Contains(out, `no node "d" in the mesh; there are a, b, c`) {
		t.Errorf("%v: %s", err, out)
	}
	c.kill()
	eventually(t, "c has failed", func() error { return b.sees("a", "b") })
	if out, err := w.try("meshgw", "drain", "c", "--admin", b.listen.Admin); exitCode(err) != 1 || !strings.Contains(out, "c cannot be reached from b (failed)") {
		t.Errorf("%v: %s", err, out)
	}
}

// They look healthy, until one of them is needed.
//
//test:http2
func TestRegionsThatCannotTakeOverAreTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	routes := w.save("routes.yaml", fmt.Appendf(nil, `
upstreams: [{name: orders, endpoints: [{url: %q, region: eu}, {url: %q, region: us}]}]
routes: [{name: orders, upstream: orders}]
`, upstream(t, "eu").URL, upstream(t, "us").URL))
	a := w.start("a", "--region", "eu", "--routes", routes)
	b := w.start("b", "--region", "us", "--join", a.listen.Gossip)
	allSee(t, a, b)
	f := a.finds(t, "upstreams", []string{"a"}, "region us cannot take over for eu", "--mesh-cert", "via: direct")
	a.works(f.Next)
	if a.metric(`meshgw_region_unreachable{region="us"}`) != 1 {
		t.Error("the metrics do not show that region us cannot take over")
	}
	if out, _ := a.typed("meshgw status"); !strings.Contains(out, "not possible: nodes here have no mesh certificates") {
		t.Errorf("the status does not say so:\n%s", out)
	}
}

func TestASecretThatDiffersIsToldByBothSides(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	other := newWorld(t)
	b := other.start("b", "--join", a.listen.Gossip)
	for _, p := range []*process{a, b} {
		p.finds(t, "members", []string{p.name}, "127.0.0.1", "no gossip key in common")
	}
}
