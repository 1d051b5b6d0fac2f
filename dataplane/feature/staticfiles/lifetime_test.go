package staticfiles_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/proxytest"
)

func TestALifetimeOfTheRouteReplacesTheDefault(t *testing.T) {
	root := t.TempDir()
	must(t, os.WriteFile(filepath.Join(root, "app.js"), []byte("app"), 0o600))
	// The hash is that of the key "right".
	const tenants = "tenants: [{name: acme, identify: {api_key_sha256: [27042f4e6eca7d0b2a7ee4026df2ecfa51d3339e6d122aa099118ecd8563bad9]}}]\n"
	for _, test := range []struct{ keys, want, revalidated string }{
		{`response_headers: {add: {Cache-Control: "public, max-age=60"}}`, "public, max-age=60", "public, max-age=60"},
		{`response_headers: {by_status: {statuses: [2xx], add: {cache-control: max-age=60}}}`, "max-age=60", ""},
		{`response_headers: {set_if_absent: {cache-control: max-age=60}}`, "max-age=60", ""},
		{`response_headers: {set: {expires: "Thu, 31 Dec 2037 23:55:55 GMT"}}`, "", ""},
		{`response_headers: {add: {cache-control: no-transform}}`, "no-cache, no-transform", "no-cache, no-transform"},
		{
			`auth: [{api_key: {}}], response_headers: {add: {cache-control: max-age=60}}`,
			"private, max-age=60", "private, max-age=60",
		},
	} {
		routes := tenants + `routes: [{name: files, files: {dir: "${ROOT}"}, ` + test.keys + "}]"
		g := startWith(t, proxytest.Config{Routes: routes}, root)
		first := g.get(t, "/app.js", "X-Api-Key: right")
		if got := strings.Join(first.header.Values("Cache-Control"), ", "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.keys, got, test.want)
		}
		second := g.get(t, "/app.js", "X-Api-Key: right", "If-None-Match: "+first.header.Get("Etag"))
		got := strings.Join(second.header.Values("Cache-Control"), ", ")
		if second.status != 304 || got != test.revalidated {
			t.Errorf("%s: got %d with %q, want 304 with %q", test.keys, second.status, got, test.revalidated)
		}
	}
}
