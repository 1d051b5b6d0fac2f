package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestDriftNamesWhoLagsAndWhy(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	c := w.start("c", "--join", a.listen.Gossip)
	allSee(t, a, b, c)
	if _, err := a.client().Apply(t.Context(), routeTo("r", "one"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "there is no drift", func() error {
		out, err := w.try("meshgw", "status", "--drift", "--admin", c.listen.Admin)
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		wantIn(t, "no drift", out, "no drift: all nodes serve version 1")
		return nil
	})
	b.kill()
	eventually(t, "nothing is claimed about the routes of b", func() error {
		out, err := w.try("meshgw", "status", "--drift", "--admin", c.listen.Admin)
		if err != nil || strings.Contains(out, "all nodes") || !strings.Contains(out, "c serves version 1, but cannot reach b") {
			return fmt.Errorf("exit %d: %s", exitCode(err), out)
		}
		return nil
	})
	if _, err := a.client().Apply(t.Context(), routeTo("r", "two"), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "b is named, with the reason", func() error {
		out, err := w.try("meshgw", "status", "--drift", "-o", "json", "--admin", c.listen.Admin)
		if exitCode(err) != 1 {
			return fmt.Errorf("exit %d: %s", exitCode(err), out)
		}
		for _, want := range []string{`"name": "b"`, `"versions_behind": 1`, "unreachable since 20"} {
			if !strings.Contains(out, want) {
				return fmt.Errorf("no %q in %s", want, out)
			}
		}
		return nil
	})
}

func TestEveryNodeExplainsAndTheSilentAreNamed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	if _, err := a.client().Apply(t.Context(), routeTo("r", "one"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	out := w.run("meshgw", "routes", "explain", "GET", "/r", "--mesh", "--admin", b.listen.Admin)
	wantIn(t, "both", out, "route r matches", "node a, b, version 1")
	if err := b.Freeze(); err != nil {
		t.Fatal(err)
	}
	out, err := w.try("meshgw", "routes", "explain", "GET", "/r", "--mesh", "--admin", a.listen.Admin)
	if exitCode(err) != 1 {
		t.Errorf("exit %d", exitCode(err))
	}
	wantIn(t, "one is stopped", out, "node a, version 1", "b did not respond")
	eventually(t, "a knows that b failed", func() error { return a.sees("a") })
	out, err = w.try("meshgw", "routes", "explain", "GET", "/r", "--mesh", "--admin", a.listen.Admin)
	if exitCode(err) != 1 {
		t.Errorf("exit %d", exitCode(err))
	}
	wantIn(t, "one has failed", out, "node a, version 1", "b did not respond: not alive")
}

func TestSeveralFilesAreAppliedAsOneAndMistakesKeepTheirPlaces(t *testing.T) {
	w := newWorld(t)
	a := w.start("a")
	write := func(name, text string) string {
		path := w.dir + "/" + name
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ups := write("upstreams.yaml", "upstreams:\n  - name: u\n    endpoints: [{url: \"http://${HOST}:9\"}]\n")
	routes := write("routes.yaml", "# two files\nroutes:\n  - name: r\n    upstream: u\n  - name: wrong\n    upstream: nowhere\n")
	t.Setenv("HOST", "10.9.8.7")
	out, err := w.try("meshgw", "routes", "apply", ups, routes, "--admin", a.listen.Admin)
	if exitCode(err) != 1 {
		t.Errorf("exit %d", exitCode(err))
	}
	wantIn(t, "a mistake that the node finds", out, routes+":6:15: ", "6 |     upstream: nowhere", "nowhere")
	routes = write("routes.yaml", "routes:\n  - name: r\n    upstream: u\n")
	w.run("meshgw", "routes", "apply", ups, routes, "--admin", a.listen.Admin)
	wantIn(t, "export", w.run("meshgw", "routes", "get", "--admin", a.listen.Admin), "http://10.9.8.7:9", "name: r")
	w.run("meshgw", "routes", "diff", ups, routes, "--admin", a.listen.Admin)
}

func TestANodeThatIsCutOffDoesNotRuleOutDrift(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	c := w.start("c", "--join", a.listen.Gossip)
	allSee(t, a, b, c)
	if _, err := a.client().Apply(t.Context(), routeTo("r", "one"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "there is no drift", func() error {
		_, err := w.try("meshgw", "status", "--drift", "--admin", a.listen.Admin)
		return err
	})
	b.kill()
	c.kill()
	eventually(t, "a says what it cannot know", func() error {
		out, err := w.try("meshgw", "status", "--drift", "--admin", a.listen.Admin)
		if exitCode(err) != 1 || !strings.Contains(out, "cannot reach b, c") {
			return fmt.Errorf("exit %d: %s", exitCode(err), out)
		}
		return nil
	})
}
