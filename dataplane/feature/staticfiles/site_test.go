package staticfiles_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/staticfilesspec"
	"github.com/meshgw/meshgw/test/proxytest"
)

// expectation is a request, and the status, body and one header of its response. An empty body is not compared.
type expectation struct {
	request       string
	status        int
	body          string
	header, value string
}

func (g *gateway) expect(t *testing.T, all []expectation, lines ...string) {
	t.Helper()
	for _, want := range all {
		method, target, _ := strings.Cut(want.request, " ")
		a, err := g.send(method, target, lines...)
		must(t, err)
		if a.status != want.status || (want.body != "" && a.body != want.body) || a.header.Get(want.header) != want.value {
			t.Errorf("got %d %.100q %v, want %.100s", a.status, a.body, a.header, fmt.Sprint(want))
		}
	}
}

func TestAnExportedSiteIsServedWithItsOwnPaths(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("missing ", 10_000)
	dir := write(t, t.TempDir(), map[string]string{
		"index.html": "home", "404.html": "missing", "large.html": large, "about.html": "about", "about.txt": "data", "about/team.html": "team",
		"v1.2.html": "release", "blog/index.html": "blog", "both": "exact", "both.html": "page", "odd.html/a": "a", ".secret.html": "hidden",
	})
	g := startWith(t, proxytest.Config{Routes: `routes:
- {name: site, files: {dir: "${ROOT}", try: [.html], not_found: /404.html}, response_headers: {set: {cache-control: max-age=60}}}
- {name: bare, match: [{path_prefix: /bare}], files: {dir: "${ROOT}", try: [/index.html], not_found: /large.html}}
- {name: gone, match: [{path_prefix: /gone}], files: {dir: "${ROOT}", not_found: /gone.html}}
`}, dir)
	const html = "text/html; charset=utf-8"
	g.expect(t, []expectation{
		{"GET /", 200, "home", "", ""},
		{"GET /about?from=mail", 200, "about", "content-type", html},
		{"GET /about.txt", 200, "data", "", ""},
		{"GET /about/team", 200, "team", "", ""},
		{"GET /v1.2", 200, "release", "", ""},
		{"GET /both", 200, "exact", "", ""},
		{"GET /blog", 301, "", "location", "/blog/"},
		{"GET /bare/blog", 200, "blog", "", ""},
		{"GET /about/", 404, "missing", "content-type", html},
		{"GET /odd", 404, "missing", "cache-control", "no-store"},
		{"GET /.secret", 404, "missing", "x-meshgw-error", "file_not_found"},
		{"HEAD /nothing", 404, "", "content-length", "7"},
		{"GET /bare/nothing", 404, large, "", ""},
		{"GET /gone/nothing", 404, "", "content-type", "application/problem+json"},
		{"POST /about", 405, "", "content-type", "application/problem+json"},
	})
}

func TestARequestWithoutAFileIsPassedToTheUpstream(t *testing.T) {
	t.Parallel()
	dir := write(t, t.TempDir(), map[string]string{"robots.txt": "file", "packs/app.js": "script", ".env": "hidden"})
	app := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "public, max-age=60")
		_, _ = fmt.Fprint(w, "app ", r.Method, " ", r.RequestURI, r.Header.Get("X-From"))
	})
	g := startWith(t, proxytest.Config{Service: app, Routes: fmt.Sprintf(`
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
tenants: [{name: ann, identify: {api_key_sha256: ["%x"]}}]
routes:
- name: site
  files: {dir: "${ROOT}", pass_missing: true, immutable: [/packs]}
  upstream: app
  auth: [{api_key: {header: x-key}}]
  request_headers: {set: {x-from: "!"}}
  cache: {}
`, sha256.Sum256([]byte("key")))}, dir)
	g.expect(t, []expectation{{"GET /robots.txt", 401, "", "", ""}, {"GET /@ann", 401, "", "", ""}})
	g.expect(t, []expectation{
		{"GET /robots.txt", 200, "file", "cache-status", ""},
		{"GET /", 200, "app GET /!", "", ""},
		{"GET /@ann?page=2", 200, "app GET /@ann?page=2!", "cache-status", "meshgw; fwd=miss; stored"},
		{"GET /packs", 200, "app GET /packs!", "", ""},
		{"GET /packs/old.js", 200, "app GET /packs/old.js!", "cache-control", "public, max-age=60"},
		{"GET /.env", 200, "app GET /.env!", "", ""},
		{"POST /robots.txt", 200, "app POST /robots.txt!", "", ""},
	}, "X-Key: key")
	write(t, dir, map[string]string{"packs/old.js": "restored"})
	g.expect(t, []expectation{{"GET /packs/old.js", 200, "restored", "", ""}}, "X-Key: key")
}

func TestALinkThatIsNotFollowedIsLoggedWhenTheRequestIsPassedOn(t *testing.T) {
	t.Parallel()
	root := write(t, t.TempDir(), map[string]string{"public/robots.txt": "file", "shared/system/a.png": "avatar"})
	must(t, os.Symlink(root+"/shared/system", root+"/public/system"))
	log, err := os.Create(root + "/log")
	must(t, err)
	t.Cleanup(func() { _ = log.Close() })
	app := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, "app") })
	g := startWith(t, proxytest.Config{Service: app, Log: zerolog.New(log), Routes: `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes:
- {name: site, files: {dir: "${ROOT}/public", pass_missing: true}, upstream: app}
- {name: uploads, match: [{path_prefix: /own}], files: {dir: "${ROOT}/public/system"}}
`}, root)
	g.expect(t, []expectation{
		{"GET /missing", 200, "app", "", ""},
		{"GET /system/a.png", 200, "app", "", ""},
		{"GET /own/a.png", 200, "avatar", "", ""},
	})
	text, err := os.ReadFile(log.Name())
	must(t, err)
	if strings.Count(string(text), "cannot serve a static file") != 1 || !strings.Contains(string(text), "/system/a.png") {
		t.Errorf("got the log %s, want one warning about /system/a.png", text)
	}
}

func TestFilesAndAnUpstreamNeedPassMissing(t *testing.T) {
	for want, r := range map[string]routetable.Route{
		"add pass_missing":  {Upstream: "app", Files: &staticfilesspec.Files{Dir: "/srv"}},
		"needs upstream":    {Files: &staticfilesspec.Files{Dir: "/srv", PassMissing: true}},
		"with pass_missing": {Upstream: "app", Files: &staticfilesspec.Files{Dir: "/srv", PassMissing: true, Fallback: "/index.html"}},
	} {
		r.Name = "site"
		if errs := routetable.ValidateObject(&r).Errors(); !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("got %v, want %q in it", errs, want)
		}
	}
}

func TestARouteAllowsHiddenPathsAndAddsMediaTypes(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	for name := range strings.FieldsSeq(".config/a.TOML .config/.env .config.html .configs/a a/.keep a/.env b/.keep .well-known/app map.svgz map.kml app.ts") {
		files[name] = name
	}
	g := startWith(t, proxytest.Config{Routes: `routes:
- name: site
  files:
    dir: ${ROOT}
    try: [.html]
    allow_hidden: [/.config/, /a/.keep]
    types: {.toml: application/toml, .TS: "text/plain; charset=utf-8", /.well-known/app: application/json}
`}, write(t, t.TempDir(), files))
	g.expect(t, []expectation{
		{"GET /.config/a.TOML", 200, "", "content-type", "application/toml"},
		{"GET /a/.keep", 200, "a/.keep", "", ""},
		{"GET /.config/.env", 404, "", "", ""},
		{"GET /.config", 404, "", "", ""},
		{"GET /.configs/a", 404, "", "", ""},
		{"GET /a/.env", 404, "", "", ""},
		{"GET /b/.keep", 404, "", "", ""},
		{"GET /.well-known/app", 200, "", "content-type", "application/json"},
		{"GET /app.ts", 200, "", "content-type", "text/plain; charset=utf-8"},
		{"GET /map.kml", 200, "", "content-type", "application/vnd.google-earth.kml+xml"},
		{"GET /map.svgz", 200, "", "content-type", "image/svg+xml"},
		{"GET /map.svgz", 200, "", "content-encoding", "gzip"},
	})
}
