package match_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/trial"
	"github.com/meshgw/meshgw/test/proxytest"
)

func TestARequestWithPathParametersIsServedByTheRouteThatGuardsItsPath(t *testing.T) {
	t.Parallel()
	gateway := proxytest.Start(t, proxytest.Config{
		Routes: `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
- {name: rest, upstream: app}
- {name: search, upstream: app, match: [{path_prefix: /search}], allow: {cidrs: [127.0.0.0/8]}}
- {name: item, upstream: app, match: [{path_regex: "/item/([a-z]+)"}], allow: {cidrs: [127.0.0.0/8]}, rewrite: {query: id=$1}}
- {name: admin, upstream: app, match: [{path_prefix: /admin}], allow: {cidrs: [10.0.0.0/8]}}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.RequestURI) }),
	})
	const link = "/search;q=red%20shoes%3Bboots/page;n=2"
	if got := gateway.Get(link).Body; got != link {
		t.Errorf("the service got %q, want %s", got, link)
	}
	if got := gateway.Get("/admin;x/users").Status; got != http.StatusForbidden {
		t.Errorf("a stranger got %d, want 403", got)
	}
	if got, want := gateway.Get("/item/hat;size=2").Body, "/item/hat;size=2?id=hat"; got != want {
		t.Errorf("the service got %q, want %s", got, want)
	}
}

func TestAnotherSpellingOfAPathIsServedByTheRouteThatGuardsIt(t *testing.T) {
	t.Parallel()
	gateway := proxytest.Start(t, proxytest.Config{
		Routes: `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
- {name: rest, upstream: app, encoded_slashes: same_route}
- {name: search, upstream: app, match: [{path_prefix: /search}], allow: {cidrs: [127.0.0.0/8]}, request_headers: {set: {judged: "${request.path}"}}}
- {name: admin, upstream: app, match: [{path_prefix: /admin}], allow: {cidrs: [10.0.0.0/8]}}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = fmt.Fprint(w, r.RequestURI, " ", r.Header.Get("Judged"))
		}),
	})
	if got, want := gateway.Get("/SEARCH/Hats").Body, "/SEARCH/Hats /search/Hats"; got != want {
		t.Errorf("the service got %q, want %s", got, want)
	}
	for path, want := range map[string]int{
		"/ADMIN/users": 403, "/%41dmin": 403, "/ADMIN;x/users": 400, "/ADMIN%2Fusers": 400, "//host/ADMIN": 400, "/Blog%2FPost": 200,
	} {
		if got := gateway.Get(path).Status; got != want {
			t.Errorf("%s got %d, want %d", path, got, want)
		}
	}
}

func TestAnEscapedSemicolonDoesNotHideTheRestOfANameFromTheGuards(t *testing.T) {
	t.Parallel()
	gateway := proxytest.Start(t, proxytest.Config{
		Routes: `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
- {name: rest, upstream: app, match: [{path_prefix: /, exclude: [{path_regex: ".*[.]key"}]}]}
- {name: search, upstream: app, match: [{path_prefix: /search}], allow: {cidrs: [127.0.0.0/8]}, request_headers: {set: {judged: "${request.path}"}}}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.Header.Get("Judged")) }),
	})
	if got := gateway.Get("/a%3Bb.key;x").Status; got != http.StatusBadRequest {
		t.Errorf("an excluded file got %d, want 400", got)
	}
	if got, want := gateway.Get("/search;q=1/a%3bb").Body, "/search/a;b"; got != want {
		t.Errorf("the route judged the path %q, want %s", got, want)
	}
}

func TestAHandOverSkipsNoExclusionOrLimitThatTheParametersSelect(t *testing.T) {
	t.Parallel()
	table := proxytest.Start(t, proxytest.Config{}).Compile(`
upstreams: [{name: app, endpoints: ["http://127.0.0.1:1"]}, {name: site, endpoints: ["http://127.0.0.1:2"]}]
limits: [{name: strict, rate: 1/m}, {name: loose, rate: 100/s}]
routes:
- {name: rest, upstream: site}
- {name: users, upstream: app, match: [{path_prefix: /users, exclude: [{path_regex: ".*[.]json"}]}], deny: {cidrs: [10.0.0.0/8]}}
- {name: reports, upstream: app, match: [{path_prefix: /reports}], limits: [loose]}
- {name: yearly, upstream: app, match: [{path_prefix: /reports/yearly}], limits: [strict]}
- {name: pdf, upstream: app, match: [{path_regex: "/reports/.*[.]pdf"}], limits: [strict]}`)
	for path, want := range map[string]bool{
		"/users/1;.json":      false,
		"/reports/a;.pdf":     false,
		"/users;page=2":       true,
		"/reports/yearly;y=1": true,
	} {
		request := &routetable.Request{Method: []byte("GET"), Path: []byte(path)}
		hit, _ := table.Match(request)
		if bare, got := table.ProtectedPath(request, hit.Rule); bare == nil || got != want {
			t.Errorf("%s has the protected path %q, and canHandOver is %t, want a path and %t", path, bare, got, want)
		}
	}
}

func TestARequestIsOnTrialIfTheRouteThatItIsHandedOverToChanges(t *testing.T) {
	t.Parallel()
	const secret = "0123456789abcdef"
	gateway := proxytest.Start(t, proxytest.Config{
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.URL.RawQuery) }),
	})
	search := func(query string) routetable.Route {
		return *gateway.Compile(`
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes: [{name: search, upstream: app, match: [{path_prefix: /search}], allow: {cidrs: [127.0.0.0/8]}, rewrite: {query: ` + query + `}}]`).CompiledRoute("search").Spec
	}
	store := replica.NewStore("a")
	prepare := func(spec routetable.Spec) *replica.PreparedEdit {
		edit, err := store.Prepare(replica.Edit{Spec: &spec})
		if err != nil {
			t.Fatal(err)
		}
		return edit
	}
	current := prepare(routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "app", Endpoints: []routetable.Endpoint{{URL: gateway.Service.URL}}}},
		Routes:    []routetable.Route{{Name: "rest", Upstream: "app"}, search("v=old")},
	})
	if err := store.Commit(current); err != nil {
		t.Fatal(err)
	}
	candidate := prepare(routetable.Spec{Routes: []routetable.Route{search("v=new")}})
	gateway.Server.Publish(store.Table(), &dataplane.Trial{
		Ref: "2@a/5", Table: candidate.Table(), Preview: secret, Counter: new(trial.Counter), Split: new(trial.Trial).Split(0),
	})
	if got := gateway.Get("/search;q=shoes").Body; got != "v=old" {
		t.Errorf("a client got %q, want v=old", got)
	}
	if got := gateway.Get("/search;q=shoes", dataplane.PreviewHeader+": "+secret).Body; got != "v=new" {
		t.Errorf("the preview got %q, want v=new", got)
	}
}

func TestARequestIsOnTrialIfOnlyTheCandidateRejectsItsPath(t *testing.T) {
	t.Parallel()
	const secret = "0123456789abcdef"
	gateway := proxytest.Start(t, proxytest.Config{Service: http.NotFoundHandler()})
	current := gateway.Compile(`routes: [{name: other, match: [{path: /other}], respond: {status: 200}}]`)
	candidate := gateway.Compile(`
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
  - {name: rest, upstream: app}
  - {name: admin, upstream: app, match: [{path_prefix: /admin}], allow: {cidrs: [10.0.0.0/8]}}`)
	gateway.Server.Publish(current, &dataplane.Trial{
		Ref: "2@a/5", Table: candidate, Preview: secret, Counter: new(trial.Counter), Split: new(trial.Trial).Split(0),
	})
	if got := gateway.Get("/admin%0A").Status; got != http.StatusNotFound {
		t.Errorf("a client got %d, want 404", got)
	}
	if got := gateway.Get("/admin%0A", dataplane.PreviewHeader+": "+secret).Status; got != http.StatusBadRequest {
		t.Errorf("the preview got %d, want 400", got)
	}
}

func TestASuffixWithEscapedDotsDoesNotPassAGuard(t *testing.T) {
	t.Parallel()
	gateway := proxytest.Start(t, proxytest.Config{
		Routes: `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
- {name: rest, upstream: app}
- name: guarded
  upstream: app
  match: [{path_prefix: /admin}, {path: /v1.0}, {path_regex: "/orgs/[^/]+/keys"}]
  allow: [10.0.0.0/8]`,
		Service: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}),
	})
	for path, want := range map[string]int{
		"/admin.a%2Eb%2Ec": 400, "/admin.%2e%2E%2e/": 400, "/admin.a%2Eb%2Ec;x": 400, "/admin.a%3Bb%2Ec%2Ed": 400,
		"/v1.0.a%2Eb%2Ec": 400, "/orgs/a.b/keys.a%2Eb%2Ec": 400, "/admin/x.a%2Eb%2Ec": 403,
		"/about.a%2Eb%2Ec": 200, "/admin.a.b.c": 200, "/.a%2Eb": 200,
	} {
		if got := gateway.Get(path).Status; got != want {
			t.Errorf("%s got %d, want %d", path, got, want)
		}
	}
}
