package node

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/settings"
)

func TestEveryCallAnswersEveryRoleAsInRelease070(t *testing.T) {
	t.Parallel()
	roles := []string{"read", "write", "source", "purge", "tenants"}
	base := startWithRoles(t, roles)
	recorded, err := os.ReadFile("testdata/roles-0.7.0.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(recorded)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		method, path, statuses := fields[0], fields[1], fields[2:]
		for i, role := range roles {
			if got := statusForRole(t, method, base+path, role); strconv.Itoa(got) != statuses[i] {
				t.Errorf("%s %s with the role %s: got %d, want %s", method, path, role, got, statuses[i])
			}
		}
	}
}

// startWithRoles starts a node with a token for each role, and returns the URL of its admin port.
func startWithRoles(t *testing.T, roles []string, changes ...func(*settings.Config)) string {
	t.Helper()
	var tokens []byte
	for _, role := range roles {
		tokens = fmt.Appendf(tokens, "%[1]s %[1]s token-with-the-role-%[1]s\n", role)
	}
	cfg := testNodeConfig(t, "127.0.0.1")
	cfg.AdminTokensFile = filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(cfg.AdminTokensFile, tokens, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, change := range changes {
		change(&cfg)
	}
	n := New(cfg, "test", noLog())
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	awaitBody(t, n.addresses.All().Admin+"/readyz", "ready\n")
	return "http://" + n.addresses.All().Admin
}

// statusForRole sends the wrong content type, so that a change that the role may make gets 415 and changes nothing.
func statusForRole(t *testing.T, method, url, role string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer token-with-the-role-"+role)
	r.Header.Set("Content-Type", "text/plain")
	response, err := http.DefaultTransport.RoundTrip(r) // without following redirects
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}
