//go:build llm

package llm

import (
	"crypto/sha256"
	"fmt"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"
)

const creditRoutes = `
upstreams: [{name: provider, endpoints: [%q]}]
tenants: [{name: unpaid, identify: {api_key_sha256: ["%x"]}}]
limits: [{name: tokens, rate: 0/month, key: tenant, cost: llm_tokens, credits: true}]
routes: [{name: llm, upstream: provider, auth: {api_key: {header: authorization}}, limits: tokens}]
`

func TestOpenAIsSDKDoesNotRetryWithoutCredits(t *testing.T) {
	m := startNodes(t)
	server := httptest.NewServer(new(provider))
	t.Cleanup(server.Close)
	m.nodes[0].Apply(fmt.Sprintf(creditRoutes, server.URL, sha256.Sum256([]byte("unpaid"))))
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(m.clients, "credits.mjs"), "http://"+m.nodes[0].Listen.HTTP)
	cmd.Stderr = t.Output()
	check(t, cmd.Run())
}
