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
- {name: admin, upstream: app, match: [{path_prefix: /admin}], allow: {cidrs: [10.0.0.0/8]}}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.RequestURI) }),
	})
	const link = "/search;q=red%20shoes/page;n=2"
	if got := gateway.Get(link).Body; got != link {
		t.Errorf("the service got %q, want %s", got, link)
	}
	if got := gateway.Get("/admin;x/users").Status; got != http.StatusForbidden {
		t.Errorf("a stranger got %d, want 403", got)
	}
}
