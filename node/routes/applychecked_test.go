package routes

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// documentOf returns a route file with routes of these names.
func documentOf(names ...string) []byte {
	var routes []string
	for _, name := range names {
		routes = append(routes, fmt.Sprintf("{name: %s, hosts: [%[1]s.test], respond: {status: 200}}", name))
	}
	return []byte("routes: [" + strings.Join(routes, ", ") + "]")
}

// servedRoutes returns the names of the routes in service, sorted and separated by spaces.
func servedRoutes(r *Routes) string {
	var names []string
	for _, rule := range r.Table().CompiledRoutes() {
		names = append(names, rule.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func mustApply(t *testing.T, r *Routes, doc []byte, o api.ApplyOptions) api.Applied {
	t.Helper()
	applied, err := r.Apply(t.Context(), doc, o)
	if err != nil {
		t.Fatal(err)
	}
	return applied
}

func problemStatus(err error) int {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p.Status
	}
	return 0
}

func TestACheckedApplyKeepsAnEditThatWasMadeDuringTheCheck(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	applied, err := r.ApplyChecked(t.Context(), documentOf("checked"), api.ApplyOptions{}, func([]byte) error {
		mustApply(t, r, documentOf("meanwhile"), api.ApplyOptions{})
		return nil
	})
	if got := servedRoutes(r); err != nil || applied.Version != 2 || got != "checked meanwhile" {
		t.Errorf("got version %d, the routes %q and %v; want version 2 with both routes", applied.Version, got, err)
	}
}

func TestTheConditionOfACheckedApplyMustStillHoldAfterTheCheck(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	first := mustApply(t, r, documentOf("first"), api.ApplyOptions{})
	o := api.ApplyOptions{IfMatch: api.ETag(first.Version, first.Digest)}
	_, err := r.ApplyChecked(t.Context(), documentOf("checked"), o, func([]byte) error {
		mustApply(t, r, documentOf("meanwhile"), api.ApplyOptions{})
		return nil
	})
	if got := servedRoutes(r); problemStatus(err) != http.StatusPreconditionFailed || got != "first meanwhile" {
		t.Errorf("got %v and the routes %q; want status 412 and no change", err, got)
	}
}

func TestACheckedApplyIsOnDiskWhenItReturns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := livesIn(t, dir, new(bytes.Buffer))
	accept := func([]byte) error { return nil }
	if _, err := r.ApplyChecked(t.Context(), documentOf("kept"), api.ApplyOptions{}, accept); err != nil {
		t.Fatal(err)
	}
	r.dir.Close()
	if got := routesAfterRestart(t, dir); got != "kept" {
		t.Errorf("got the routes %q after a restart, want kept", got)
	}
}

// routesAfterRestart returns the routes that a node serves when it starts with this data directory.
func routesAfterRestart(t *testing.T, dir string) string {
	t.Helper()
	r := livesIn(t, dir, new(bytes.Buffer))
	defer r.dir.Close()
	return servedRoutes(r)
}

func TestASavedEditSurvivesACrashAndADamagedSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := livesIn(t, dir, new(bytes.Buffer))
	mustApply(t, r, documentOf("first"), api.ApplyOptions{})
	mustApply(t, r, documentOf("second"), api.ApplyOptions{})
	if err := r.save(); err != nil { // as saveLoop does a second later
		t.Fatal(err)
	}
	r.dir.Close()
	if err := os.WriteFile(filepath.Join(dir, tableFile), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := routesAfterRestart(t, dir); got != "first second" {
		t.Errorf("got the routes %q, want first and second", got)
	}
}

func TestASavedChangeOfAnotherNodeSurvivesADamagedSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := livesIn(t, dir, new(bytes.Buffer))
	other := openIn(t, "", fakeNode{})
	for _, route := range []string{"first", "second"} {
		mustApply(t, other, documentOf(route), api.ApplyOptions{})
		delta, err := other.store.Delta(r.store.Digest())
		if err == nil {
			err = r.store.Merge(delta)
		}
		if err == nil {
			err = r.save()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	r.dir.Close()
	if err := os.WriteFile(filepath.Join(dir, tableFile), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := routesAfterRestart(t, dir); got != "first second" {
		t.Errorf("got the routes %q, want first and second", got)
	}
}

func TestAMergeRightAfterAnEditIsSaved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := livesIn(t, dir, new(bytes.Buffer))
	mustApply(t, r, documentOf("edited"), api.ApplyOptions{})
	other := openIn(t, "", fakeNode{})
	if err := other.store.Restore(r.store.Snapshot()); err != nil {
		t.Fatal(err)
	}
	mustApply(t, other, documentOf("merged"), api.ApplyOptions{})
	delta, err := other.store.Delta(r.store.Digest())
	if err == nil {
		err = r.store.Merge(delta)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := r.save(); err != nil {
		t.Fatal(err)
	}
	r.dir.Close()
	if got := routesAfterRestart(t, dir); got != "edited merged" {
		t.Errorf("got the routes %q, want edited and merged", got)
	}
}

func TestAPartialApplyDeletesOnlyTheNamedObjectsOfItsController(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, documentOf("a", "b", "c"), api.ApplyOptions{Source: "own"})
	mustApply(t, r, documentOf("foreign"), api.ApplyOptions{Source: "other"})
	mustApply(t, r, documentOf("manual"), api.ApplyOptions{})
	const unchanged = "a b c foreign manual"
	for _, step := range []struct {
		file    []byte
		deleted string
		status  int
		want    string
	}{
		{documentOf(), "route/a,route/foreign", http.StatusUnprocessableEntity, unchanged},
		{documentOf(), "route/manual", http.StatusUnprocessableEntity, unchanged},
		{documentOf("a"), "route/a", http.StatusUnprocessableEntity, unchanged},
		{documentOf(), "a", http.StatusBadRequest, unchanged},
		{documentOf(), "routes/a", http.StatusBadRequest, unchanged},
		{documentOf(), "route/missing", 0, unchanged},
		{documentOf("d"), "route/a,route/b", 0, "c d foreign manual"},
		{documentOf(), "route/a", 0, "c d foreign manual"},
	} {
		_, err := r.Apply(t.Context(), step.file, api.ApplyOptions{Source: "own", Partial: true, Delete: step.deleted})
		if got := servedRoutes(r); problemStatus(err) != step.status || got != step.want {
			t.Errorf("%s: got %v and %q; want status %d and %q", step.deleted, err, got, step.status, step.want)
		}
	}
}

func TestAPartialApplyCannotDeleteAnUpstreamThatARouteUses(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	const file = "upstreams: [{name: cart, endpoints: ['http://127.0.0.1:1']}]\nroutes: [{name: cart, upstream: cart}]"
	mustApply(t, r, []byte(file), api.ApplyOptions{Source: "own"})
	o := api.ApplyOptions{Source: "own", Partial: true, Delete: "upstream/cart"}
	if _, err := r.Apply(t.Context(), []byte("{}"), o); problemStatus(err) != http.StatusUnprocessableEntity {
		t.Errorf("got %v, want status 422", err)
	}
	o.Delete = "upstream/cart,route/cart"
	if applied := mustApply(t, r, []byte("{}"), o); len(applied.Changes) != 2 {
		t.Errorf("got %+v, want two deletions", applied.Changes)
	}
}

func TestARejectedDeletionDoesNotBlameTheRouteFile(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, documentOf("manual"), api.ApplyOptions{})
	_, err := r.Apply(t.Context(), []byte("{}"), api.ApplyOptions{Source: "own", Partial: true, Delete: "route/manual"})
	p, ok := errors.AsType[*api.Problem](err)
	if !ok || p.Detail != "the change is not valid" || len(p.Errors) != 1 || p.Errors[0].Object != "route/manual" {
		t.Errorf("got %v, want an invalid change with one error about route/manual", err)
	}
}
