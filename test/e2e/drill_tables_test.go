package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"
)

// TestDrillBadTables applies three wrong route tables under load, to a mesh in which each change begins as a
// trial. MESHGW_FULL=1 runs it with six nodes instead of three.
func TestDrillBadTables(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	nodes := []*process{w.start("n0", "--access-log", "off")}
	more := 2
	if full() {
		more = 5
	}
	for i := range more {
		nodes = append(nodes, w.start(fmt.Sprintf("n%d", i+1), "--access-log", "off", "--join", nodes[0].listen.Gossip))
	}
	allSee(t, nodes...)
	service := upstream(t, "good").URL
	table := func(endpoint, tls, path string) string {
		return w.save("routes.yaml", fmt.Appendf(nil, `
trial: {share: 5%%, for: 10m}
upstreams: [{name: orders, endpoints: [%q]%s}]
routes: [{name: orders, match: [{path_prefix: %s}], upstream: orders}]
`, endpoint, tls, path))
	}
	w.run("meshgw", "routes", "apply", table(service, "", "/"), "--admin", nodes[0].listen.Admin, "--wait", "all")
	const rate, mostFailed = 200, 60
	users := startLoad(t, "GET", "/orders", rate, nodes...)
	eventually(t, "the load is there", func() error {
		if all := users.soFar(); len(all) < rate || count(all, failed) > 0 {
			return fmt.Errorf("%d requests, %d failed", len(all), count(all, failed))
		}
		return nil
	})

	for i, bad := range []struct {
		name, endpoint, tls, path string
		refused                   bool
		most                      int
	}{
		{"a CA file that no node has", "https" + service[len("http"):], ", tls: {ca: " + filepath.Join(w.dir, "absent.pem") + "}", "/", true, 0},
		{"a wrong port", deadEndpoint(t), "", "/", false, mostFailed},
		{"a wrong path", service, "", "/oders", false, mostFailed},
	} {
		before, admin := len(users.soFar()), nodes[i%len(nodes)].listen.Admin
		out, err := w.try("meshgw", "routes", "apply", table(bad.endpoint, bad.tls, bad.path), "--admin", admin)
		if (exitCode(err) != 0) != bad.refused {
			t.Fatalf("%s: %v\n%s", bad.name, err, out)
		}
		took := eventually(t, bad.name+" is taken back", func() error {
			for _, p := range nodes {
				if s, err := p.status(); err != nil || s.Routes.Trial != nil {
					return errors.Join(err, fmt.Errorf("the trial is running at %s", p.name))
				}
			}
			return nil
		})
		users.awaitMore(t, rate/2)
		met := users.soFar()[before:]
		t.Logf("%s: %d of %d requests failed in %v", bad.name, count(met, failed), len(met), took.Round(100*time.Millisecond))
		if n := count(met, failed); n > bad.most {
			t.Errorf("%s: %d requests failed, want at most %d: %v", bad.name, n, bad.most, byAnswer(met, failed))
		}
	}
	if s, err := nodes[0].status(); err != nil || s.Routes.Version != 1 {
		t.Errorf("version %d, %v: a bad table was applied", s.Routes.Version, err)
	}
}
