package routetrends

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

const upstreams = "upstreams: [{name: up, endpoints: ['http://192.0.2.1']}]\n"

// replaceTable makes a route file the whole table of store, and returns the new version.
func replaceTable(t *testing.T, store *replica.Store, text string) crdt.Stamp {
	t.Helper()
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(upstreams + text)})
	if err != nil {
		t.Fatal(err)
	}
	edit, err := store.Prepare(replica.Edit{Spec: file.Spec, Prune: true})
	if err != nil {
		t.Fatal(err)
	}
	if err = store.Commit(edit); err != nil {
		t.Fatal(err)
	}
	return store.Outline()[0].Stamp
}

func TestEditsSayWhichPartsOfARouteAVersionChanges(t *testing.T) {
	t.Parallel()
	store := replica.NewStore("a")
	replaceTable(t, store, `
routes:
  - {name: kept, hosts: kept.test, upstream: up}
  - {name: moved, hosts: old.test, upstream: up}
  - {name: denies, hosts: denies.test, upstream: up}
  - {name: guarded, hosts: guarded.test, upstream: up}
  - {name: catch-all, upstream: up}
`)
	version := replaceTable(t, store, `
routes:
  - {name: kept, hosts: kept.test, upstream: up}
  - {name: moved, hosts: new.test, upstream: up}
  - {name: denies, hosts: denies.test, upstream: up, deny: [192.0.2.7]}
  - {name: guarded, hosts: guarded.test, upstream: up, deny: [192.0.2.7], auth: [{forward: {url: 'http://192.0.2.2'}}]}
  - {name: added, hosts: added.test, upstream: up}
`)
	all := editsOf(store, version)
	for name, want := range map[string]routeEdit{
		"kept":      {},
		"moved":     {match: true},
		"denies":    {onlyDeny: true},
		"guarded":   {auth: true},
		"catch-all": {match: true}, // it is deleted, and had no conditions that could differ
		"added":     {match: true},
	} {
		got := all.route(name)
		if got.match != want.match || got.auth != want.auth || got.onlyDeny != want.onlyDeny {
			t.Errorf("route %s: got %+v, want %+v", name, got, want)
		}
	}
	if got := all.route("moved").former.Hosts; !slices.Equal(got, []string{"old.test"}) {
		t.Errorf("the former hosts are %q, want old.test", got)
	}
}
