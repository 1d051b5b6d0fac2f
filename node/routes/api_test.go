package routes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
)

func TestIfMatchIsAnETagOrAVersion(t *testing.T) {
	r := Routes{cfg: Config{Now: time.Now}}
	for given, want := range map[string]struct {
		stamp  crdt.Stamp
		digest string
		status int
	}{
		"":                 {},
		"*":                {},
		"3":                {stamp: crdt.Stamp{Version: 3}},
		`"3-0123456789ab"`: {stamp: crdt.Stamp{Version: 3}, digest: "0123456789ab"},
		`W/"3-0123"`:       {stamp: crdt.Stamp{Version: 3}, digest: "0123"}, // as a proxy that compresses makes it
		"3@eu-1":           {stamp: crdt.Stamp{Version: 3, Node: "eu-1"}},
		`"of another"`:     {status: 412},
		"soon":             {status: 400},
	} {
		e, err := r.editOf(api.ApplyOptions{IfMatch: given})
		status := 0
		if p, ok := errors.AsType[*api.Problem](err); ok {
			status = p.Status
		}
		if status != want.status || (err == nil && (e.IfVersion != want.stamp || e.IfDigest != want.digest)) {
			t.Errorf("%s: %v %q, %v; want %v %q, status %d", given, e.IfVersion, e.IfDigest, err, want.stamp, want.digest, want.status)
		}
	}
}

func TestADocumentIsNeverOlderThanItsVersion(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	const versions = 100
	var editor sync.WaitGroup
	defer editor.Wait()
	editing, stop := context.WithCancel(t.Context())
	editor.Go(func() {
		defer stop()
		for i := range versions {
			oneMoreRoute := fmt.Appendf(nil, "routes: [{name: r%d, match: {path: /%[1]d}, respond: {status: 200}}]", i)
			if _, err := r.Apply(editing, oneMoreRoute, api.ApplyOptions{}); err != nil {
				t.Error(err)
			}
		}
	})
	for editing.Err() == nil {
		doc, of, err := r.Document("", true)
		if routes := strings.Count(string(doc), `"respond"`); err != nil || uint64(routes) < of.Version {
			t.Fatalf("the document of version %d has %d routes, error %v", of.Version, routes, err)
		}
	}
}

func TestAnEditWarnsOfRoutesThatNeverRespond(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	const wide, narrow = "routes: [{name: wide, match: [{path_regex: '/.*'}], respond: {status: 200}}]", "routes:\n- {name: narrow, match: [{path_prefix: /a}], respond: {status: 200}}"
	for _, tt := range []struct{ text, want string }{{wide, ""}, {narrow, `never gets a request: route "wide" gets them all`}} {
		applied, err := r.Apply(t.Context(), []byte(tt.text), api.ApplyOptions{})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, w := range applied.Warnings {
			got += w.Detail
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.text, got, tt.want)
		}
	}
}

func TestHistorySaysWhichVersionARollbackRestored(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one")
	first := n.History()[0].ID
	n.apply("r=two")
	for message, want := range map[string]string{"": "rollback to " + first, "too slow": "too slow"} {
		if _, err := n.Rollback(t.Context(), first, api.ApplyOptions{Message: message}); err != nil {
			t.Fatal(err)
		}
		if got := n.History()[0].Message; got != want {
			t.Errorf("message %q: got %q, want %q", message, got, want)
		}
		n.apply("r=two")
	}
	if _, err := n.Rollback(t.Context(), "99", api.ApplyOptions{}); err == nil || !strings.Contains(err.Error(), "meshgw routes history") {
		t.Errorf("an unknown version: got %v", err)
	}
}

func TestAURLInAnEditCannotReplaceTheUpstreamOfAnotherRoute(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	const pay = "{upstreams: {name: api, endpoints: '127.0.0.1:1'}, routes: {name: pay, upstream: api}}"
	if _, err := r.Apply(t.Context(), []byte(pay), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	url := []byte("routes: {name: api, hosts: api.test, upstream: '127.0.0.1:2'}")
	_, err := r.Apply(t.Context(), url, api.ApplyOptions{})
	if p, ok := errors.AsType[*api.Problem](err); !ok || len(p.Errors) != 1 || !strings.Contains(p.Errors[0].Detail, `route "pay" uses`) {
		t.Errorf("got %v, want an error that names the other route", err)
	}
	if _, err := r.Apply(t.Context(), url, api.ApplyOptions{Prune: true}); err != nil {
		t.Errorf("got %v for an edit that deletes the other route", err)
	}
}
