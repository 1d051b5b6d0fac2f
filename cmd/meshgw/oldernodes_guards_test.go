package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestASourceOpensNoGuardAtANodeThatRejectsTheCheck(t *testing.T) {
	t.Parallel()
	for warning, wantApplied := range map[string]bool{"bypassed": false, "no-failover": true} {
		var isApplied atomic.Bool
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("check_guards") {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusBadRequest)
				_ = json.NewEncoder(w).Encode(api.NewProblem(http.StatusBadRequest, "?check_guards=true: unknown parameter"))
				return
			}
			isApplied.Store(!r.URL.Query().Has("dry_run"))
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(api.Applied{Warnings: []api.Mistake{{Name: warning}}})
		}))
		t.Cleanup(node.Close)
		client, err := api.New(node.URL, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = new(routeFiles).send(t.Context(), client, api.ApplyOptions{Source: "shop"})
		if isApplied.Load() != wantApplied || (err == nil) != wantApplied {
			t.Errorf("with the warning %s: applied is %t, and the error is %v", warning, isApplied.Load(), err)
		}
	}
}
