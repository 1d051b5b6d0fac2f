package respond_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/proxytest"
)

// startWithRoute starts a gateway whose route has further keys. The service is also an auth service below /auth/, where it
// names the user after the rest of the path. Otherwise it responds with the request's target and its values of X-User.
func startWithRoute(t *testing.T, keys string) *proxytest.Gateway {
	t.Helper()
	return proxytest.Start(t, proxytest.Config{
		Routes: `{upstreams: [{name: app, endpoints: ["${SERVICE}"], balance: {sticky: {cookie: sticky}}}],
  routes: [{name: rest, upstream: app}, {name: app, match: [{path_prefix: /app}], upstream: app, ` + keys + `}]}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if user, isAuth := strings.CutPrefix(r.URL.Path, "/auth/"); isAuth {
				w.Header()["X-User"] = strings.Split(user, ",")
				w.Header().Set("Set-Cookie", "login=1")
				return
			}
			w.Header().Set("Set-Cookie", "own=1")
			_, _ = fmt.Fprint(w, r.RequestURI, r.Header.Values("X-User"))
		}),
	})
}

func TestOnlyRemoveTakesTheStickyCookieOff(t *testing.T) {
	t.Parallel()
	for edit, want := range map[string][]string{
		`remove: [Set-Cookie]`:         {"login"},
		`set: {set-cookie: "fixed=1"}`: {"fixed", "login", "sticky"},
	} {
		var got []string
		gateway := startWithRoute(t, `auth: [{forward: {url: "${SERVICE}/auth/ann"}}], response_headers: {`+edit+`}`)
		for _, c := range (&http.Response{Header: gateway.Get("/app").Header}).Cookies() {
			got = append(got, c.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the cookies %q, want %q", edit, got, want)
		}
	}
}

func TestARouteDoesNotRelabelTheErrorsOfTheGateway(t *testing.T) {
	t.Parallel()
	gateway := startWithRoute(t, `response_headers: {set: {content-type: text/html, x-frame-options: DENY}}`)
	for path, want := range map[string]string{"/app": "text/html", "/app/a%2Fb": "application/problem+json"} {
		r := gateway.Get(path)
		if got := r.Header.Values("Content-Type"); !slices.Equal(got, []string{want}) || r.Header.Get("X-Frame-Options") != "DENY" {
			t.Errorf("status %d has the headers %v, want the type %s", r.Status, r.Header, want)
		}
	}
}

func TestAVaryThatReplacesARemovedVaryKeepsAcceptEncoding(t *testing.T) {
	t.Parallel()
	gateway := startWithRoute(t, `compress: {min_bytes: 1}, response_headers: {remove: [vary], set: {vary: x-theme}}`)
	if got := gateway.Get("/app", "Accept-Encoding: gzip").Header.Values("Vary"); !slices.Equal(got, []string{"x-theme", "Accept-Encoding"}) {
		t.Errorf("got Vary %q, want both names", got)
	}
}

func TestTheFirstMethodThatSetsAHeaderDecidesItsValues(t *testing.T) {
	t.Parallel()
	gateway := startWithRoute(t, `satisfy: all, auth: [{forward: {url: "${SERVICE}/auth/ann,annie", copy_headers: [x-user]}},
  {forward: {url: "${SERVICE}/auth/bob", copy_headers: [X-User]}}]`)
	if got := gateway.Get("/app", "X-User: mallory").Body; got != "/app[ann annie]" {
		t.Errorf("the service got %q, want only the values of the first method", got)
	}
}
