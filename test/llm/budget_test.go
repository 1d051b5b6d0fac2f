//go:build llm

package llm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
)

// The budgets are in millionths of a dollar. The largest is the highest rate that a limit can have.
const (
	greedyBudget = 1_500_000
	richBudget   = 1 << 40
)

const budgetRoutes = `
upstreams: [{name: provider, endpoints: [%q]}]
tenants:
  - {name: priced, identify: {api_key_sha256: ["%x"]}}
  - {name: greedy, identify: {api_key_sha256: ["%x"]}}
  - {name: modest, identify: {api_key_sha256: ["%x"]}}
  - {name: rich, identify: {api_key_sha256: ["%x"]}}
limits:
  - name: budget
    rate: 50000000/d
    key: [tenant]
    cost: llm_tokens
    tenant_rates: {greedy: %d/d, modest: 20000/d, rich: %d/d}
    reserve_max_tokens: true
    weights:
      - {model: "large*", input: 3, cached_input: 0.3, cache_write: 3.75, output: 15}
      - {model: "small*", input: 0.25, output: 1.25}
      - {model: "precious*", input: 1, output: 1000000}
      - {model: overloaded, input: 3, output: 15}
routes:
  - {name: ready, match: [{path: /ready}], respond: {status: 200}}
  - name: provider
    upstream: provider
    auth: [{api_key: {header: authorization}}, {api_key: {}}, {api_key: {header: x-goog-api-key}}]
    limits: [budget]
`

func TestABudgetHoldsWithRealClients(t *testing.T) {
	m := startNodes(t)
	p := new(provider)
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	hash := func(key string) [32]byte { return sha256.Sum256([]byte(key)) }
	m.nodes[0].Apply(fmt.Sprintf(budgetRoutes, server.URL, hash("priced"), hash("greedy"), hash("modest"), hash("rich"), greedyBudget, richBudget))
	for _, n := range m.nodes {
		poll.NoError(t, "each node has the routes", func() error {
			_, err := get(t, "http://"+n.Listen.HTTP+"/ready", "")
			return err
		})
	}

	t.Run("the charged sum is the provider's bill", func(t *testing.T) {
		m.run(t, "priced")
		m.awaitCharge(t, "priced", p.takeBill())
		if got := m.metric(t, `meshgw_cost_estimates_total\{`); got != 0 {
			t.Errorf("%d requests were estimated", got)
		}
	})

	p.hasNoCache.Store(true)
	for tenant, budget := range map[string]int{"greedy": greedyBudget, "rich": richBudget} {
		t.Run("parallel calls stay within the budget of "+tenant, func(t *testing.T) {
			got := m.run(t, tenant)
			bill := p.takeBill()
			m.awaitCharge(t, tenant, bill)
			if got.Requests == 0 || bill > budget || bill+bill/got.Requests < budget {
				t.Errorf("%d calls have cost %d, want as many calls as fit into %d", got.Requests, bill, budget)
			}
		})
	}

	t.Run("parallel calls for one token are all admitted", func(t *testing.T) {
		if got := m.run(t, "modest"); got.Rejected != 0 {
			t.Errorf("got %+v", got)
		}
	})
}

func (m *mesh) awaitCharge(t *testing.T, tenant string, bill int) {
	t.Helper()
	t.Logf("the bill is %d", bill)
	poll.NoError(t, "the metrics have the provider's bill", func() error {
		if got := m.metric(t, `meshgw_llm_charged_total\{.*tenant="`+tenant+`"`); got != bill {
			return fmt.Errorf("got %d, want %d", got, bill)
		}
		return nil
	})
}

func TestTheOwnOperationsOfLlamaAreChargedWhatTheyUse(t *testing.T) {
	const routes = `
upstreams: [{name: llama, endpoints: [%q]}]
limits: [{name: tokens, rate: 100000/d, cost: llm_tokens}]
routes: [{name: llama, upstream: llama, limits: [tokens], timeouts: {response: 10m, request: 0s}}]`
	llama := startLlama(t, installLlama(t))
	node := nodetest.Start(t, nodetest.Config{Program: programs.Build(t, programs.Meshgw), Routes: fmt.Sprintf(routes, llama), Args: []string{"--shed-cpu", "0"}})
	post := func(path, body string) []byte {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+node.Listen.HTTP+path, strings.NewReader(body))
		check(t, err)
		r.Header.Set("Authorization", "Bearer "+serverKey)
		response, err := http.DefaultClient.Do(r)
		check(t, err)
		defer response.Body.Close()
		got, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%s: got %d %s and the error %v", path, response.StatusCode, got, err)
		}
		return got
	}
	const chat = `"messages":[{"role":"user","content":"hello"}],"max_tokens":7}`
	post("/tokenize", `{"content":"hello"}`)
	post("/detokenize", `{"tokens":[260,261]}`)
	post("/apply-template", `{`+chat)
	var reported struct {
		Evaluated int `json:"tokens_evaluated"`
		Usage     struct {
			Prompt int `json:"prompt_tokens"`
		} `json:"usage"`
	}
	check(t, json.Unmarshal(post("/completion", `{"prompt":"hello","n_predict":20}`), &reported))
	post("/completion", `{"prompt":"hello","n_predict":20,"stream":true}`)
	post("/completion", `{"prompt":["hello","hello"],"n_predict":20}`)
	check(t, json.Unmarshal(post("/v1/chat/completions", `{`+chat), &reported))
	if got := string(post("/v1/chat/completions", `{"stream":true,`+chat)); strings.Contains(got, `"choices":[]`) || !strings.HasSuffix(got, "[DONE]\n\n") {
		t.Errorf("got %s, want a stream without the usage event", got)
	}
	m := &mesh{nodes: []*nodetest.Node{node}}
	m.awaitTokens(t, "", usage{Input: 4*reported.Evaluated + 2*reported.Usage.Prompt, Output: 4*20 + 2*7})
}
