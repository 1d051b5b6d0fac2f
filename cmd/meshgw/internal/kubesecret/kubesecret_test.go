package kubesecret_test

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/kubesecret"
)

type secret struct {
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string][]byte
}

// openCluster returns a cluster with the secrets of a map.
func openCluster(t *testing.T, secrets map[string]*secret) *kubesecret.Cluster {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const path = "/api/v1/namespaces/edge/secrets"
		var given secret
		err := json.NewDecoder(r.Body).Decode(&given)
		known := secrets[given.Metadata.Name]
		switch {
		case err != nil || r.Header.Get("Authorization") != "Bearer t0ken":
			w.WriteHeader(http.StatusUnauthorized)
		case r.Method == http.MethodPost && r.URL.Path == path && given.Metadata.Name == "forbidden":
			w.WriteHeader(http.StatusForbidden)
			_, _ = w.Write([]byte(`{"message": "not allowed here"}`))
		case r.Method == http.MethodPost && r.URL.Path == path && known != nil:
			w.WriteHeader(http.StatusConflict)
		case r.Method == http.MethodPost && r.URL.Path == path:
			secrets[given.Metadata.Name] = &given
			w.WriteHeader(http.StatusCreated)
		case r.Method == http.MethodPatch && r.Header.Get("Content-Type") == "application/merge-patch+json" && given.Data == nil:
			secrets[strings.TrimPrefix(r.URL.Path, path+"/")].Metadata.Annotations = given.Metadata.Annotations
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	account := t.TempDir()
	for name, text := range map[string]string{
		"token": "t0ken\n", "namespace": "edge",
		"ca.crt": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
	} {
		if err := os.WriteFile(filepath.Join(account, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := kubesecret.Open(server.URL, account)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestASecretIsMadeOnceAndKept(t *testing.T) {
	old := &secret{Data: map[string][]byte{"token": []byte("old")}}
	secrets := map[string]*secret{"installed": old}
	c := openCluster(t, secrets)
	for _, tt := range []struct {
		name, token, want string
		made              bool
	}{
		{"new", "1", "1", true},
		{"new", "2", "1", false},
		{"installed", "3", "old", false},
	} {
		made, err := c.Keep(t.Context(), tt.name, map[string][]byte{"token": []byte(tt.token)})
		if got := secrets[tt.name]; err != nil || made != tt.made || string(got.Data["token"]) != tt.want || !strings.Contains(got.Metadata.Annotations["argocd.argoproj.io/sync-options"], "Prune=false") {
			t.Errorf("%s: %v, %v: %+v", tt.name, made, err, got)
		}
	}
	if _, err := c.Keep(t.Context(), "forbidden", nil); err == nil || !strings.Contains(err.Error(), "not allowed here") {
		t.Errorf("a refusal: %v", err)
	}
}
