//go:build llm

package llm

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
)

const modelRoutes = `
upstreams:
  - {name: busy, endpoints: [%q], credentials: {header: authorization, prefix: "Bearer ", secret: "secret:busy"}}
  - {name: unpaid, endpoints: [%q], credentials: {header: x-api-key, secret: "secret:unpaid"}}
  - {name: spare, endpoints: [%q]}
tenants:
  - {name: pro, plan: pro, identify: {api_key_sha256: ["%x"]}}
  - {name: free, plan: free, identify: {api_key_sha256: ["%x"]}}
limits:
  - {name: tokens, rate: 1000000000/d, key: tenant, cost: llm_tokens}
routes:
  - {name: ready, match: {path: /busy}, upstream: busy}
  - {name: ready-too, match: {path: /unpaid}, upstream: unpaid}
  - name: llm
    match: [{path: /v1/chat/completions}, {path: /v1/messages}]
    auth: [{api_key: {header: authorization}}, {api_key: {}}]
    plans: [free, pro]
    limits: tokens
    by_model:
      - {model: "large-*", upstreams: [busy, unpaid, spare], plans: pro}
      - {model: "small-*", upstreams: spare}
`

func TestSDKsFallBackWithoutAnErrorAndShowWhyAModelIsRefused(t *testing.T) {
	m := startNodes(t)
	var calls atomic.Int64
	provider := func(wantKey string, status int) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if key := r.Header.Get("Authorization") + r.Header.Get("X-Api-Key"); key != wantKey {
				t.Errorf("a provider got the key %q, want %q", key, wantKey)
			}
			if r.Method != http.MethodPost {
				return
			}
			calls.Add(1)
			io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			io.WriteString(w, `{"usage":{"prompt_tokens":3,"completion_tokens":7}}`)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	busy := provider("Bearer key-of-busy", http.StatusTooManyRequests)
	unpaid := provider("key-of-unpaid", http.StatusPaymentRequired)
	m.command(t, "key-of-busy", "secret", "put", "busy", "-", "--origin", busy)
	m.command(t, "key-of-unpaid", "secret", "put", "unpaid", "-", "--origin", unpaid)
	m.nodes[0].Apply(fmt.Sprintf(modelRoutes, busy, unpaid, provider("", http.StatusOK), sha256.Sum256([]byte("pro")), sha256.Sum256([]byte("free"))))

	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(m.clients, "models.mjs"))
	for _, n := range m.nodes {
		cmd.Args = append(cmd.Args, "http://"+n.Listen.HTTP)
		for _, path := range []string{"/busy", "/unpaid"} {
			poll.NoError(t, "each node has the credentials", func() error {
				_, err := get(t, "http://"+n.Listen.HTTP+path, "")
				return err
			})
		}
	}
	cmd.Stderr = t.Output()
	check(t, cmd.Run())

	const requests = 200
	m.awaitTokens(t, "pro", usage{Input: 3 * requests, Output: 7 * requests})
	if got := calls.Load(); got != 3*requests {
		t.Errorf("the three providers got %d calls, want %d each", got, requests)
	}
}
