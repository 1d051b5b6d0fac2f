package node

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/node/settings"
)

func TestARemovedAdminTokenEndsDespiteAnErrorInItsFile(t *testing.T) {
	var path, dataDir string
	base := startWithRoles(t, []string{"read", "write"}, func(cfg *settings.Config) {
		path, dataDir = cfg.AdminTokensFile, cfg.DataDir
	})
	local, err := os.ReadFile(filepath.Join(dataDir, localTokenFile))
	if err != nil {
		t.Fatal(err)
	}
	const reader, writer = "read read token-with-the-role-read\n", "write write token-with-the-role-write\n"
	for _, tt := range []struct {
		content                string
		reload, reader, writer int
	}{
		{writer + "typo\n", 422, 401, 200},
		{reader + writer + writer, 422, 200, 401},
		{"", 422, 401, 401},
		{reader + writer, 200, 200, 200},
	} {
		if err := os.WriteFile(path, []byte(tt.content), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+"/v1/reload", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+string(local[:len(local)-1]))
		r.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		got := [...]int{
			response.StatusCode,
			statusForRole(t, http.MethodGet, base+"/v1/status", "read"),
			statusForRole(t, http.MethodGet, base+"/v1/status", "write"),
		}
		if want := [...]int{tt.reload, tt.reader, tt.writer}; got != want {
			t.Errorf("%q: the reload, the reader and the writer got %v, want %v", tt.content, got, want)
		}
	}
}
