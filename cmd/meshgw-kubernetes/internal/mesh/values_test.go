package mesh_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/mesh"
)

func TestASecretThatOthersUseDoesNotFailAWrite(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	mux := http.NewServeMux()
	mux.Handle("/", new(node))
	mux.HandleFunc("GET /v1/secrets", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode([]api.Secret{{Name: "ca", Source: "kubernetes"}})
	})
	mux.HandleFunc("POST /v1/secrets/remove", func(w http.ResponseWriter, _ *http.Request) {
		attempts.Add(1)
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusConflict)
		_ = json.NewEncoder(w).Encode(api.NewProblem(http.StatusConflict, "the secret is in use"))
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	client, err := api.New(server.URL, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := mesh.Open(t.Context(), client)
	for i := 0; err == nil && i < 2; i++ {
		_, err = m.Write(t.Context(), time.Now(), &derive.Plan{Table: new(routetable.Spec)})
	}
	if err != nil || attempts.Load() != 2 {
		t.Errorf("got %v after %d attempts to remove the secret, want an attempt with each write", err, attempts.Load())
	}
}
