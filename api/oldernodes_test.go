package api

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWhatAnOlderNodeCannotDoNamesTheVersionThatCan(t *testing.T) {
	listed := releases
	t.Cleanup(func() { releases = listed })
	releases = "/v1/nodes/{name}/drain 1.1.0\n/v1/routes?strict 1.2.0\n"

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		problem := NewProblem(http.StatusNotFound, "no such resource: %s", r.URL.Path)
		if r.URL.Query().Has("strict") {
			problem = NewProblem(http.StatusBadRequest, "?strict=true: unknown parameter")
		}
		w.Header().Set("Content-Type", ProblemType)
		w.WriteHeader(problem.Status)
		_ = json.NewEncoder(w).Encode(problem)
	}))
	defer server.Close()
	client, err := New(server.URL, "", server.Client())
	if err != nil {
		t.Fatal(err)
	}

	_, unknownPath := client.DrainNode(t.Context(), "b")
	_, unknownParameter := client.Apply(t.Context(), []byte("routes: []"), ApplyOptions{Strict: true})
	for version, err := range map[string]error{"1.1.0": unknownPath, "1.2.0": unknownParameter} {
		if p, _ := errors.AsType[*Problem](err); !p.IsTooOld() || !strings.Contains(p.Detail, "needs meshgw "+version+" or later") {
			t.Errorf("got %v, want an error that names version %s", err, version)
		}
	}
	_, err = client.RemoveNode(t.Context(), "b")
	if p, ok := errors.AsType[*Problem](err); !ok || p.IsTooOld() {
		t.Errorf("got %v for a call that is not listed, want the node's own error", err)
	}
}
