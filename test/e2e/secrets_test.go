package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A route has a password for its endpoint. Who may only read does not see it, anywhere, and cannot lose it.
func TestTheRoleReadSeesNoPasswordsOfRoutes(t *testing.T) {
	w := newWorld(t)
	const password = "s3cret-of-the-endpoint"
	told := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		fmt.Fprint(rw, r.Header.Get("authorization"))
	}))
	t.Cleanup(told.Close)
	tokens := w.save("tokens", []byte("viewer read a-token-of-the-viewers\n"))
	a := w.start("a", "--admin-tokens", tokens, "--routes", w.save("routes.yaml", fmt.Appendf(nil, `
upstreams: [{name: orders, endpoints: [{url: %q}]}]
routes: [{name: orders, match: [{path: /}, {path: /cdn, headers: [{name: x-cdn, value: %[2]q}]}], upstream: orders, request_headers: {set: {authorization: %[2]q}}}]
`, told.URL, password)))
	b := w.start("b", "--admin-tokens", tokens, "--join", a.listen.Gossip)
	serve(t, a, b)

	for _, path := range []string{"/v1/routes", "/v1/routes/history", "/v1/routes/explain?url=/cdn", "/v1/routes/explain?url=/cdn&mesh=1", "/v1/status", "/v1/events?mesh=1", "/v1/doctor"} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+a.listen.Admin+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer a-token-of-the-viewers")
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK || strings.Contains(string(body), password) {
			t.Errorf("%s: %v, %s\n%s", path, err, resp.Status, body)
		}
	}

	export := w.run("meshgw", "routes", "get", "-o", "json", "--admin", a.listen.Admin, "--token", "a-token-of-the-viewers")
	_, doc, found := strings.Cut(export, "\n") // after the warning
	if !found || strings.Contains(export, password) || !strings.HasPrefix(export, "warning: ") {
		t.Fatalf("exported %s", export)
	}
	edited := w.save("edited.json", []byte(strings.Replace(doc, `"path": "/"`, `"path": "/new"`, 1)))
	w.run("meshgw", "routes", "apply", edited, "--admin", b.listen.Admin, "--wait", "all")
	if got, err := a.get("/new"); err != nil || got.body != password {
		t.Errorf("after the edit the endpoint got %q, %v", got.body, err)
	}
	renamed := w.save("renamed.json", []byte(strings.ReplaceAll(doc, `"orders"`, `"others"`)))
	if out, err := w.try("meshgw", "routes", "apply", renamed, "--admin", b.listen.Admin); exitCode(err) != 1 || !strings.Contains(out, "renamed.json:") {
		t.Errorf("a hidden value under another name: %v: %s", err, out)
	}
}
