package match_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/internal/testing/proxytest"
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
