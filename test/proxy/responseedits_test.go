package proxy_test

import (
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/errorpages"
	"github.com/meshgw/meshgw/test/proxytest"
)

// startScripted starts a gateway with a route file. Its service responds with the status in the last segment of the path,
// and with each request header that has the prefix Send-.
func startScripted(t *testing.T, routes string) *proxytest.Gateway {
	t.Helper()
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, values := range r.Header {
			if name, found := strings.CutPrefix(name, "Send-"); found {
				w.Header()[name] = values
			}
		}
		status, _ := strconv.Atoi(path.Base(r.URL.Path))
		w.WriteHeader(status)
		_, _ = io.WriteString(w, strings.Repeat("text ", 300))
	})
	newCache := func(host *feature.Host) feature.Feature { return cache.New(host, 1<<20) }
	return proxytest.Start(t, proxytest.Config{Routes: routes, Service: service}, errorpages.New, newCache)
}

// headerLine returns the values of some headers as one line.
func headerLine(r proxytest.Response, names ...string) string {
	var all []string
	for _, name := range names {
		all = append(all, strings.Join(r.Header.Values(name), "+"))
	}
	return strings.Join(all, "|")
}

func TestTheFirstBlockForAStatusAppliesAfterAllOtherChanges(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `
upstreams: {name: u, endpoints: "${SERVICE}"}
routes:
  name: a
  split: {upstream: u, weight: 1, response_headers: {set: {b: split}}}
  response_headers:
    set: {a: route}
    by_status:
      - {statuses: 201}
      - {statuses: [2xx, 304], set: {b: "${request.method}"}, add: {a: good}}
      - {statuses: 200-404, remove: [a, c]}
    set_if_absent: {a: absent, c: absent}
`)
	for status, want := range map[string]string{
		"200": "route+good|GET|own",
		"201": "route|split|own",
		"404": "absent|split|absent",
		"500": "route|split|own",
	} {
		if got := headerLine(g.Get("/"+status, "Send-C: own"), "a", "b", "c"); got != want {
			t.Errorf("status %s: got %s, want %s", status, got, want)
		}
	}
	for status, want := range map[string]string{"200": "absent", "304": ""} {
		if got := headerLine(g.Get("/"+status), "c"); got != want {
			t.Errorf("status %s without the header: got %q, want %q", status, got, want)
		}
	}
}

func TestHeadersByStatusFollowTheStatusThatTheClientGets(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `
routes:
  name: a
  upstream: "${SERVICE}"
  cache: {}
  error_pages: {source: upstream, on: 500, status: 503, body: sorry}
  response_headers: {by_status: [{statuses: 200, add: {a: whole}}, {statuses: [304, 503], add: {a: replaced}}]}
`)
	stored := []string{"Send-Cache-Control: max-age=60", `Send-Etag: "1"`}
	for _, c := range []struct{ target, condition, want string }{
		{"/200", `"0"`, "whole"},
		{"/200", `"0"`, "whole"},
		{"/200", `"1"`, "replaced"},
		{"/500", `"0"`, "replaced"},
	} {
		if r := g.Get(c.target, append(stored, "If-None-Match: "+c.condition)...); headerLine(r, "a") != c.want {
			t.Errorf("%s with the ETag %s: got %d and %v, want %s", c.target, c.condition, r.Status, r.Header, c.want)
		}
	}
}

func TestConditionalHeadersCannotRelabelOrCacheAnErrorOfTheGateway(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `
routes:
  name: a
  upstream: "${SERVICE}"
  deny: 127.0.0.0/8
  response_headers:
    by_status: {statuses: 4xx, set: {content-type: text/html, cache-control: max-age=60, a: b}}
    set_if_absent: {cdn-cache-control: max-age=60}
`)
	const want = "application/problem+json|no-store||b"
	if got := headerLine(g.Get("/200"), "content-type", "cache-control", "cdn-cache-control", "a"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCompressionKeepsTheHeadersOfTheChosenBlock(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `
routes:
  name: a
  upstream: "${SERVICE}"
  compress: {}
  response_headers:
    by_status: [{statuses: 200, set: {etag: '"route"'}, add: {a: b}}, {statuses: 404, remove: vary}]
    set_if_absent: {c: d}
`)
	for status, want := range map[string]string{"200": `gzip|"route"|Accept-Encoding|b|d`, "404": `gzip|W/"own"|||d`} {
		r := g.Get("/"+status, "Accept-Encoding: gzip", `Send-Etag: "own"`)
		if got := headerLine(r, "content-encoding", "etag", "vary", "a", "c"); got != want {
			t.Errorf("status %s: got %s, want %s", status, got, want)
		}
	}
}

func TestTheFirstMatchingRuleReplacesTheBeginningOfALocation(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `routes: []`)
	for rules, cases := range map[string]map[string]string{
		`[{from: /old/, to: /new/}, {from: /, to: /app/}]`: {
			"/old/a?b#c": "/new/a?b#c", "/": "/app/", "/old": "/app/old", "next": "next", "http://a.test/": "http://a.test/",
			"//a.test/": "//a.test/", `/\a.test`: `/\a.test`, "/\t/a.test": "/\t/a.test",
		},
		`[{from: /app, to: /}, {from: /, to: /other/}]`: {
			"/app": "/", "/app/a": "/a", "/app?a": "/?a", "/app#a": "/#a", "/apple": "/other/apple",
			"/app//a.test": "/app//a.test", `/app/\a.test`: `/app/\a.test`, "/app/\t/a.test": "/app/\t/a.test",
		},
		`{from: "http://in:80/", to: /}`: {"http://in:80/a": "/a", "http://in:80//a.test": "http://in:80//a.test"},
		`{from: "http://in", to: "https://${request.host}"}`: {
			"http://in": "https://127.0.0.1", "http://in//a": "https://127.0.0.1//a",
			"http://in.test": "http://in.test", "http://in:81/": "http://in:81/", "http://in@a.test": "http://in@a.test",
		},
		`{from: "${request.scheme}://", to: "https://"}`: {"http://a.test/b": "https://a.test/b"},
		`{from: "//in/", to: /app/}`:                     {"//in/a": "/app/a"},
	} {
		g.Apply(`routes: {name: a, upstream: "${SERVICE}", response_location: ` + rules + `}`)
		for sent, want := range cases {
			// The status 201 keeps the client from parsing the header.
			if got := headerLine(g.Get("/201", "Send-Location: "+sent), "location"); got != want {
				t.Errorf("%s on %q: got %q, want %q", rules, sent, got, want)
			}
		}
	}
}

func TestACacheStoresTheLocationOfTheUpstream(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `routes: {name: a, upstream: "${SERVICE}", cache: {}, response_location: {from: /, to: /app/}}`)
	for _, want := range []string{"fwd=miss", "hit", "hit"} {
		r := g.Get("/301", "Send-Location: /new", "Send-Cache-Control: max-age=60")
		if headerLine(r, "location") != "/app/new" || !strings.Contains(headerLine(r, "cache-status"), want) {
			t.Errorf("got %v, want /app/new and %s", r.Header, want)
		}
	}
}

func TestTheLocationOfAnAuthServiceIsNotRewritten(t *testing.T) {
	t.Parallel()
	g := startScripted(t, `
routes: {name: a, upstream: "${SERVICE}", auth: {forward: {url: "${SERVICE}/302"}}, response_location: {from: /, to: /app/}}`)
	if r := g.Get("/200", "Send-Location: /login"); r.Status != 302 || headerLine(r, "location") != "/login" {
		t.Errorf("got %d and %v, want a redirect to /login", r.Status, r.Header)
	}
}

func TestTheSubdomainComesFromTheLongestMatchingHost(t *testing.T) {
	t.Parallel()
	g := startHeaderMirror(t, `hosts: ["*.a.test", "*.Preview.a.test"], request_headers: {set: {site: "${request.subdomain}"}}`, dataplane.Config{})
	for host, want := range map[string]string{"x.a.test": "x", "preview.a.test": "preview", "V2.pr.preview.a.test.:80": "v2.pr"} {
		request := g.NewRequest(http.MethodGet, "/", nil, "Site: forged")
		request.Host = host
		if r, err := g.Do(request); err != nil || headerLine(r, "got-site") != want {
			t.Errorf("%s: got %v and %v, want %s", host, r.Header, err, want)
		}
	}
}

func TestARemovedRequestHeaderIsRemovedInEverySpelling(t *testing.T) {
	t.Parallel()
	spellings := []string{"Remote-User", "Remote_User", "Remote.User"}
	for _, removed := range spellings {
		for _, underscores := range []string{"true", "false"} {
			g := startHeaderMirror(t, `request_headers: {remove: `+removed+`}, underscores_in_headers: `+underscores, dataplane.Config{})
			for _, sent := range spellings {
				if got := headerLine(g.Get("/", sent+": admin"), "Got-"+sent); got != "" {
					t.Errorf("remove: %s passed %s: %s", removed, sent, got)
				}
			}
		}
	}
}

func TestAnAuthServiceGetsNoSpellingOfAHeaderThatIsRemovedForIt(t *testing.T) {
	t.Parallel()
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = io.WriteString(w, r.Header.Get("Remote-User")+r.Header.Get("Ssl-Client-Verify")+r.Header.Get("Other"))
	})
	g := proxytest.Start(t, proxytest.Config{Service: service, Routes: `
routes:
  name: a
  upstream: "${SERVICE}"
  request_headers: {remove: ssl_client_verify}
  auth: {forward: {url: "${SERVICE}", request_headers: {remove: remote_user}}}
`})
	if got := g.Get("/", "Remote-User: admin", "Ssl-Client-Verify: SUCCESS", "Other: kept").Body; got != "kept" {
		t.Errorf("the auth service got %q, want only the other header", got)
	}
}
