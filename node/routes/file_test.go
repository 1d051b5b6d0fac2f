package routes

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/routetable"
)

// testConfig is the configuration of a node that is alone.
func testConfig(file string) Config {
	return Config{Node: "a", File: file, Alone: true, Now: time.Now, Unsupported: func(*routetable.CompiledRoute) []string { return nil }}
}

// fileNode is the routes of a node that is alone and has a route file.
type fileNode struct {
	*Routes
	t    *testing.T
	dir  string
	fake *fakeNode
}

func (n *fileNode) write(text string) {
	n.t.Helper()
	if err := os.WriteFile(filepath.Join(n.dir, "routes.yaml"), []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// start opens what an earlier run left, as a restart does.
func (n *fileNode) start() {
	n.t.Helper()
	n.startWith(testConfig(filepath.Join(n.dir, "routes.yaml")))
}

func (n *fileNode) startWith(cfg Config) {
	n.t.Helper()
	d, err := datadir.Open(filepath.Join(n.dir, "data"), zerolog.Nop())
	if err != nil {
		n.t.Fatal(err)
	}
	defer d.Close()
	if n.Routes, err = Open(cfg, d, zerolog.Nop()); err == nil {
		err = n.ApplyFile()
	}
	if err != nil {
		n.t.Fatal(err)
	}
	n.fake = &fakeNode{routes: n.Routes}
	n.node, n.mesh, n.trials = n.fake, n.fake, n.fake
}

// bodies is what each route answers.
func (n *fileNode) bodies() string {
	var all []string
	for _, r := range n.store.Spec().Routes {
		all = append(all, r.Name+"="+r.Respond.Body)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (n *fileNode) expect(want string) {
	n.t.Helper()
	if got := n.bodies(); got != want {
		n.t.Errorf("got %s, want %s", got, want)
	}
}

func fileOf(bodies ...string) string {
	text := "routes:\n"
	for _, b := range bodies {
		name, body, _ := strings.Cut(b, "=")
		text += fmt.Sprintf("  - {name: %s, match: [{path: /%s}], respond: {status: 200, body: %s}}\n", name, name, body)
	}
	return text
}

func newFileNode(t *testing.T, bodies ...string) *fileNode {
	t.Helper()
	n := &fileNode{t: t, dir: t.TempDir()}
	n.write(fileOf(bodies...))
	n.start()
	return n
}

func (n *fileNode) apply(bodies ...string) {
	n.t.Helper()
	if _, err := n.Apply(n.t.Context(), []byte(fileOf(bodies...)), api.ApplyOptions{}); err != nil {
		n.t.Fatal(err)
	}
}

func TestAFileThatChangedWhileItsNodeWasDown(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one", "s=one", "t=one")
	n.apply("r=edited", "t=edited")
	n.write(fileOf("r=one", "t=two", "u=one"))
	n.start()
	n.expect("r=edited t=two u=one")
	n.start()
	n.expect("r=edited t=two u=one")
}

func TestAnotherRouteFileReplacesTheOneBefore(t *testing.T) {
	t.Parallel()
	service := testConfig("")
	service.Upstream = []string{"http://10.0.0.1"}
	other := func(n *fileNode, bodies ...string) Config {
		path := filepath.Join(n.dir, "other.yaml")
		if err := os.WriteFile(path, []byte(fileOf(bodies...)), 0o600); err != nil {
			n.t.Fatal(err)
		}
		return testConfig(path)
	}
	for name, tt := range map[string]struct {
		restart func(*fileNode)
		want    string
	}{
		"and edits of others stay": {func(n *fileNode) { n.startWith(other(n, "u=one")) }, "s=edited u=one v=api"},
		"there and back": {func(n *fileNode) {
			n.startWith(other(n, "u=one"))
			n.start()
		}, "r=one s=one v=api"},
		"but not after a start without one": {func(n *fileNode) {
			n.startWith(testConfig(""))
			n.startWith(other(n, "u=one"))
		}, "r=one s=edited u=one v=api"},
		"and so does --upstream": {func(n *fileNode) {
			n.startWith(service)
			if spec := n.store.Spec(); len(spec.Upstreams) != 1 {
				n.t.Errorf("got %+v", spec)
			}
			n.startWith(other(n, "u=one"))
		}, "s=edited u=one v=api"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFileNode(t, "r=one", "s=one")
			n.apply("s=edited", "v=api")
			tt.restart(n)
			n.expect(tt.want)
		})
	}
}

func TestAnEarlierRouteFileStaysWhileAnotherNodeWatchesIt(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one")
	first := n.file.path
	n.file.path = filepath.Join(n.dir, "other.yaml")
	if err := os.WriteFile(n.file.path, []byte(fileOf("s=one")), 0o600); err != nil {
		t.Fatal(err)
	}
	synced, watched := make(chan struct{}), true
	n.cfg.Alone, n.fake.memberSynced, n.fake.watchedElsewhere = false, synced, func(file string) bool { return watched && file == first }
	for _, step := range []struct {
		then func()
		want string
	}{
		{func() {}, "r=one s=one"},
		{func() { close(synced) }, "r=one s=one"},
		{func() { watched = false }, "s=one"},
	} {
		step.then()
		if err := n.file.applyIfChanged(); err != nil {
			t.Fatal(err)
		}
		n.expect(step.want)
	}
}

// Somebody else's route needs it.
func TestAnUpstreamOfAnEarlierRouteFileStaysWhileItIsUsed(t *testing.T) {
	t.Parallel()
	n := &fileNode{t: t, dir: t.TempDir()}
	n.write("upstreams: [{name: u, endpoints: [{url: 'http://10.0.0.1'}]}]\nroutes: [{name: r, upstream: u}]\n")
	n.start()
	if _, err := n.Apply(t.Context(), []byte("routes: [{name: s, upstream: u, match: [{path: /s}]}]"), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	cfg := testConfig("")
	cfg.Upstream = []string{"http://10.0.0.2"}
	n.startWith(cfg)
	var names []string
	for _, r := range n.store.Spec().Routes {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	if !slices.Equal(names, []string{"all", "s"}) {
		t.Errorf("got the routes %v", names)
	}
}

// What a node of the first format left: the sum of its file, and nothing of what was in it.
func TestWhatWasAppliedByAnOlderVersionGoesOnBeingRead(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(*fileNode){
		"and the file has changed since": func(*fileNode) {},
		"and the file changes later":     func(n *fileNode) { n.start() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFileNode(t, "r=one", "s=one", "t=one")
			n.apply("r=edited")
			older := map[string]string{"path": n.file.path, "sha256": n.file.record.SHA256}
			data, err := json.Marshal(older)
			if err == nil {
				err = os.WriteFile(filepath.Join(n.dir, "data", "source.json"), data, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			before(n)
			n.write(fileOf("r=one", "t=two"))
			n.start()
			n.expect("r=edited t=two")
		})
	}
}

func TestAFileThatSaysNothingDeletesNothing(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one", "s=one")
	for _, text := range []string{"routes:\n", "{}\n", "upstreams:\nroutes:\n", "include: [parts/*.yaml]\nroutes:\n"} {
		n.write(text)
		n.start()
		n.expect("r=one s=one")
		if pending := n.Pending(); len(pending) != 1 || !strings.Contains(pending[0].Reason, "routes: []") || pending[0].Code != "not_deleted" {
			t.Errorf("%q: told %v, want how to delete them", text, pending)
		}
	}
	n.write("routes: []\n")
	n.start()
	n.expect("")
	if pending := n.Pending(); len(pending) != 0 {
		t.Errorf("told %v", pending)
	}
}

func TestAURLInAWatchedFileCannotReplaceTheUpstreamOfAnotherRoute(t *testing.T) {
	t.Parallel()
	const (
		pay = "{upstreams: {name: api, endpoints: '127.0.0.1:1'}, routes: {name: pay, hosts: pay.test, upstream: api}}"
		url = "routes: {name: api, hosts: api.test, upstream: '127.0.0.1:2'}"
	)
	n := newFileNode(t, "a=1")
	if _, err := n.Apply(t.Context(), []byte(pay), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	n.write(url)
	if err := n.file.applyIfChanged(); err == nil || !strings.Contains(err.Error(), `route "pay" uses`) {
		t.Errorf("got %v, want an error that names the other route", err)
	}

	own := newFileNode(t, "a=1")
	for _, text := range []string{pay, url, strings.Replace(url, ":2", ":3", 1), pay} {
		own.write(text)
		own.start() // fails if the file is rejected
	}
}

// Who deleted an upstream did not know of the route to come.
func TestWhatANewRouteNeedsComesBackWithIt(t *testing.T) {
	t.Parallel()
	n := &fileNode{t: t, dir: t.TempDir()}
	upstream := "upstreams: [{name: u, endpoints: [{url: 'http://10.0.0.1'}]}]\n"
	n.write(upstream + "routes: [{name: r, upstream: u}]\n")
	n.start()
	if _, err := n.Apply(t.Context(), []byte("routes: []"), api.ApplyOptions{Prune: true}); err != nil {
		t.Fatal(err)
	}
	n.write(upstream + "routes: [{name: r, upstream: u}, {name: s, upstream: u, match: [{path: /s}]}]\n")
	n.start()
	if spec := n.store.Spec(); len(spec.Upstreams) != 1 || len(spec.Routes) != 1 || spec.Routes[0].Name != "s" {
		t.Errorf("got %+v, want s and its upstream", spec)
	}
}

func TestAnEditThatAFileWillUndoSaysSoBeforeItIsMade(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one", "t=one")
	n.fake.watchedFiles = func() map[string]string { return map[string]string{n.file.path: "a"} }
	for text, told := range map[string]bool{fileOf("r=two"): true, fileOf("r=two", "t=two"): true, fileOf("r=one"): false, fileOf("s=one"): false} {
		a, err := n.Apply(t.Context(), []byte(text), api.ApplyOptions{DryRun: true})
		if err != nil || (len(a.Warnings) == 1) != told || (told && !strings.Contains(a.Warnings[0].Detail, n.file.path)) {
			t.Errorf("%s: warned of %+v, %v", text, a.Warnings, err)
		}
	}
}

func TestOnlyAnEmptyListPrunesAllRoutes(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one")
	for _, text := range []string{"routes:\n", "{}\n", "limits: [{name: l, rate: 5/s}]\nroutes:\n"} {
		if _, err := n.Apply(t.Context(), []byte(text), api.ApplyOptions{Prune: true}); err == nil || !strings.Contains(err.Error(), "delete every route") {
			t.Errorf("%q: got %v", text, err)
		}
	}
	n.expect("r=one")
	if _, err := n.Apply(t.Context(), []byte("routes: []"), api.ApplyOptions{Prune: true}); err != nil {
		t.Error(err)
	}
	n.expect("")
}
