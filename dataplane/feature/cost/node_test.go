package cost_test

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
)

func TestLimitsShowHasEachTenantsUseAfterARestart(t *testing.T) {
	cfg := nodetest.Config{Program: programs.Build(t, programs.Meshgw), Dir: t.TempDir(), Args: []string{"--shed-cpu", "0"}}
	service := httptest.NewServer(http.HandlerFunc(serveModel))
	defer service.Close()
	node := nodetest.Start(t, cfg)
	const limit = `{name: tokens, rate: 6000/d, key: [tenant], cost: llm_tokens, tenant_rates: {acme: 7000/d}}`
	node.Apply(strings.ReplaceAll(routes(limit, "limits: [tokens]"), "${SERVICE}", service.URL))
	for _, tenant := range []string{"acme", "beta"} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+node.Listen.HTTP, strings.NewReader(prompt))
		r.Header.Set("X-Api-Key", tenant)
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	// Each tenant has used 5,000 tokens, of which a few refill during the test.
	want := regexp.MustCompile(`(?s)tokens +6000/d.*tenant=beta +(5000|49\d\d) +10\d\d .*tokens@acme +7000/d.*tenant=acme +(5000|49\d\d) +20\d\d `)
	expectUse := func() {
		var out []byte
		defer func() { t.Logf("%s", out) }()
		poll.Until(t, "limits show has the use", func() bool {
			out, _ = exec.CommandContext(t.Context(), cfg.Program, "limits", "show", "tokens", "--admin", node.Listen.Admin).CombinedOutput()
			return want.Match(out)
		})
	}
	expectUse()
	if err := node.Stop(poll.Patience); err != nil {
		t.Fatal(err)
	}
	node = nodetest.Start(t, cfg)
	expectUse()
}
