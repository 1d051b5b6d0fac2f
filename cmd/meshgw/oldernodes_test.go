package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAKeyThatOnlyTheCommandKnowsIsBlamedOnTheNodesVersion(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		p := api.NewProblem(http.StatusUnprocessableEntity, "the route file is not valid")
		p.Errors = []api.Mistake{{Field: "routes[0].match[0].cookies", Detail: `unknown key "cookies": expected one of headers, path`}}
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(p.Status)
		_ = json.NewEncoder(w).Encode(p)
	}))
	defer node.Close()
	file := filepath.Join(t.TempDir(), "routes.yaml")
	if err := os.WriteFile(file, []byte("routes: [{name: r, match: [{cookies: [{name: a, value: b}]}], respond: {status: 200}}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	const want = "keys that the node's version does not support"
	if code, out := command(t, node.URL, "routes", "apply", file); code != exitFailed || !strings.Contains(out, want) {
		t.Errorf("got exit code %d and %q, want %d and %q", code, out, exitFailed, want)
	}
}
