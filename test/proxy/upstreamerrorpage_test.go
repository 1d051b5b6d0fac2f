package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestErrorPagesReplaceTheErrorsOfTheirSource(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Query().Get("status"))
		size, _ := strconv.Atoi(r.URL.Query().Get("size"))
		w.Header().Set("Retry-After", "7")
		w.Header().Set("ETag", `"app"`)
		w.WriteHeader(status)
		fmt.Fprint(w, "app", strings.Repeat(".", size))
	}))
	t.Cleanup(app.Close)
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, _ := strconv.Atoi(r.URL.Query().Get("page"))
		w.Header().Set("Content-Type", "text/x-page")
		w.WriteHeader(http.StatusTeapot)
		fmt.Fprintf(w, "%s %s %q %s %s%s", r.Method, r.URL.Path, r.Header["X-Code"], r.Header.Get("X-Original-Uri"), r.Header.Get("Accept-Language"), strings.Repeat(".", size))
	}))
	t.Cleanup(pages.Close)
	file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: fmt.Appendf(nil, `
upstreams:
  - {name: app, endpoints: [%q], circuit_breaker: {enabled: false}, retries: {attempts: 1}}
  - {name: pages, endpoints: [%q]}
  - {name: none}
routes:
  - {name: old, match: [{path: /old}], upstream: app, error_pages: [{body: gateway}]}
  - name: fixed
    match: [{path: /fixed}]
    upstream: app
    error_pages: [{source: upstream, on: [404, 5xx], body: "${error.status} ${error.reason}"}]
  - {name: down, match: [{path: /down}], upstream: none, error_pages: [{source: upstream, body: upstream}]}
  - {name: lost, match: [{path: /lost}], upstream: app, error_pages: [{source: any, upstream: none}]}
  - name: fetched
    match: [{path: /fetched}]
    upstream: app
    error_pages: [{source: any, on: [404], upstream: pages, request_headers: &h {set: {x-code: "${error.status}", x-original-uri: "${request.uri}"}}}]
  - name: denied
    match: [{path: /denied}]
    upstream: app
    allow: {cidrs: [192.0.2.0/24]}
    error_pages: [{upstream: pages, request_headers: *h, use_page_status: true}]
`, app.URL, pages.URL)})
	if err != nil {
		t.Fatal(err)
	}
	if errs := routetable.Validate(file.Spec).Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	g := startGateway(t, dataplane.Config{}, file.Spec)
	for _, protocol := range bothProtocols() {
		client := clientOf(t, protocol)
		for _, test := range []struct{ method, target, want string }{
			{"GET", "/old?status=503", `503 "app" 7 app`},
			{"GET", "/fixed?status=404", `404  7 404 upstream_error`},
			{"GET", "/fixed?status=500&size=300000", `500  7 500 upstream_error`},
			{"GET", "/fixed?status=200", `200 "app" 7 app`}, // and not the rest of the body above
			{"GET", "/fixed?status=410", `410 "app" 7 app`},
			{"HEAD", "/fixed?status=404", `404  7 `},
			{"GET", "/down", `no_healthy_upstream`},
			{"GET", "/lost?status=404", `404 "app" 7 app`},
			{"POST", "/fetched?status=404", `404  7 GET / ["404"] /fetched?status=404 de`},
			{"GET", "/fetched?status=404&page=100000", `de` + strings.Repeat(".", 100000)},
			{"GET", "/fetched?status=404&page=2000000", `404 "app" 7 app`},
			{"GET", "/denied", `418   GET / ["403"] /denied de`},
		} {
			var upload io.Reader
			if test.method == http.MethodPost {
				upload = strings.NewReader("form")
			}
			req, err := http.NewRequestWithContext(t.Context(), test.method, "http://"+g.addr+test.target, upload)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Accept-Language", "de")
			req.Header.Set("X-Code", "forged")
			resp, body := client.do(req)
			if got := fmt.Sprintf("%d %s %s %s", resp.StatusCode, resp.Header.Get("ETag"), resp.Header.Get("Retry-After"), body); !strings.Contains(got, test.want) {
				t.Errorf("%s %s over %s: got %.200s, want %.200s", test.method, test.target, protocol, got, test.want)
			}
		}
	}
}
