package routetable_test

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

func TestCostsAndCredentialsAreValidated(t *testing.T) {
	t.Parallel()
	const (
		tenant      = "tenants: [{name: acme, identify: {header: x-tenant, value: acme}}]\n"
		tokens      = "limits: [{name: l, rate: 100/m, cost: llm_tokens}]\n"
		credentials = `credentials: {header: authorization, prefix: "Bearer ", secret: "secret:key"}`
	)
	limit := func(keys string) string { return tenant + "limits: [{name: l, " + keys + "}]" }
	upstream := func(keys string) string { return "upstreams: [{name: u, endpoints: ['https://a'], " + keys + "}]\n" }
	route := func(keys string) string { return "routes: [{name: r, upstream: u, " + keys + "}]" }
	for file, want := range map[string]string{
		limit("rate: 100/m, cost: llm_output_tokens"):                                                                                          "",
		limit("rate: 1/d, cost: 'header:X-Cost', key: [tenant], tenant_rates: {acme: 10/h}"):                                                   "",
		limit("rate: 1/d, cost: tokens"):                                                                                                       "expected llm_tokens, llm_input_tokens",
		limit("rate: 1/d, cost: 'header:'"):                                                                                                    "expected llm_tokens, llm_input_tokens",
		limit("cost: llm_tokens"):                                                                                                              "needs a rate",
		limit("rate: 1/d, cost: llm_tokens, concurrency: 2"):                                                                                   "put concurrency in a second limit",
		limit("rate: 1/d, cost: llm_tokens, wait: 100ms"):                                                                                      "always waits for its reservation",
		limit("rate: 1/d, cost: llm_tokens, descriptor: {domain: d, entries: [a]}"):                                                            "Envoy sends the cost",
		limit("rate: 1/d, key: [tenant], tenant_rates: {acme: 2/d}"):                                                                           "",
		limit("rate: 1/d, cost: llm_tokens, tenant_rates: {acme: 2/d}"):                                                                        "add tenant to key",
		limit("rate: 1/d, cost: llm_tokens, key: [tenant], tenant_rates: {acme: 0/d}"):                                                         "tenant_rates.acme (limit/l): expected 1 to",
		limit("rate: 1/d, cost: llm_tokens, key: [tenant], tenant_rates: {acme: 5}"):                                                           "expected a rate",
		limit("rate: 1/d, cost: llm_tokens, key: [tenant], tenant_rates: {acne: 2/d}"):                                                         `tenant "acne" does not exist`,
		tokens + "routes: [{name: r, respond: {status: 200}, limits: [l]}]":                                                                    "sends no requests to an upstream",
		tokens + upstream("") + route("limits: [l], upgrade: websocket"):                                                                       "rejects upgrades",
		tokens + "upstreams: [{name: u, protocol: tcp, endpoints: ['tcp://a:1']}]\n" + route("limits: [l], hosts: [a.test], tls: passthrough"): "a TCP route cannot list it",

		upstream(credentials):                                                       "",
		upstream("host_header: url"):                                                "expected client or endpoint",
		upstream(credentials + ", host_header: client"):                             "cannot be client",
		upstream("credentials: {header: host, secret: 'secret:key'}"):               "credentials.header",
		upstream("credentials: {header: a, secret: /etc/key}"):                      "expected secret:NAME",
		upstream(`credentials: {header: a, prefix: "a\nb", secret: "secret:key"}`):  "credentials.prefix",
		upstream("host_header: endpoint") + route("rewrite: {host: b}"):             "remove rewrite.host",
		upstream(credentials) + route("rewrite: {host: b}"):                         "remove rewrite.host",
		upstream(credentials) + route("request_headers: {set: {Authorization: a}}"): "replaces the header authorization",
	} {
		if got := problemsIn(t, file); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s\ngot %q, want %q", file, got, want)
		}
	}
}

func TestTheKeysOfABudgetAreValidated(t *testing.T) {
	t.Parallel()
	const tokens = "cost: llm_tokens, "
	for _, c := range []struct{ keys, want string }{
		{tokens + "reserve_max_tokens: true, include_usage: true, weights: [{model: '*', input: 0.000001, output: 0}]", ""},
		{"cost: llm_input_tokens, weights: [{model: a, input: 1000000}]", ""},
		{"weights: [{model: a, input: 1, output: 1}]", "weights (limit/l): needs a limit that counts tokens"},
		{"cost: 'header:a', include_usage: true", "include_usage (limit/l): needs a limit that counts tokens"},
		{"cost: llm_input_tokens, reserve_max_tokens: true", "needs a limit that counts output tokens"},
		{"cost: llm_input_tokens, reserve_output_tokens: 8000", "needs a limit that counts output tokens"},
		{tokens + "reserve_output_tokens: 8000", ""},
		{tokens + "reserve_output_tokens: 0", "reserve_output_tokens"},
		{tokens + "weights: [{model: '', input: 1, output: 1}]", "expected the name of a model"},
		{tokens + "weights: [{model: a, input: 1}]", "weights[0].output (limit/l): expected a weight"},
		{tokens + "weights: [{model: a, input: -1, output: 1}]", "expected a number from 0 to 1000000"},
		{tokens + "weights: [{model: a, input: 1, output: 1000001}]", "expected a number from 0 to 1000000"},
		{tokens + "weights: [{model: a, input: 1, cached_input: 0.0000003, output: 1}]", "at most six decimals"},
		{tokens + "weights: [{model: 'a*', input: 1, output: 1}, {model: 'a-mini*', input: 1, output: 1}]", "put the narrower pattern first"},
	} {
		got := problemsIn(t, "limits: [{name: l, rate: 1099511627776/d, "+c.keys+"}]")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s\ngot %q, want %q", c.keys, got, c.want)
		}
	}
}

func TestTheFirstMatchingWeightsOrTheHighestWeightsApply(t *testing.T) {
	t.Parallel()
	table, _ := routetable.Compile(&routetable.Spec{Limits: []routetable.Limit{{
		Name: "l", Cost: "llm_tokens", Rate: &routetable.Rate{N: 1, Per: time.Hour},
		Weights: []routetable.Weight{
			{Model: "*/large-*-mini", Input: new(0.07), Output: new(0.0)},
			{Model: "*large-*", Input: new(3.0), CachedInput: new(0.3), CacheWrite: new(3.75), Output: new(15.0)},
			{Model: "old", Input: new(1.0), Output: new(20.0)},
		},
	}}})
	weights := table.Limits()[0].Cost.Weights
	for model, want := range map[string]int64{
		"org/large-2-mini": 21, "org/large-mini": 2205, "large-": 2205, "old": 2300, "models/old": 2300, "older": 2775, "OLD": 2775, "": 2775,
	} {
		if got := weights.For(model).Charge(100, 100, 100, 100); got != want {
			t.Errorf("%q: got %d for 100 tokens of each kind, want %d", model, got, want)
		}
	}
	if small, huge := weights.For("large-").Charge(0, 1, 0, 0), weights.For("").Charge(1<<62, 0, 0, 1<<62); small != 1 || huge != 1<<40 {
		t.Errorf("got %d for a fraction and %d for a huge usage, want 1 and the largest burst", small, huge)
	}
}

func TestTheBurstOfALimitWithACostFollowsItsRate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		burst            *int64
		want, wantTenant int64
	}{{nil, 600_000, 1_200_000}, {new(int64(50_000)), 50_000, 100_000}} {
		table, _ := routetable.Compile(&routetable.Spec{Limits: []routetable.Limit{{
			Name: "l", Cost: "llm_tokens", Key: []string{"tenant"}, Rate: &routetable.Rate{N: 600_000, Per: time.Minute}, Burst: c.burst,
			TenantRates: map[string]routetable.Rate{"acme": {N: 1_200_000, Per: time.Minute}},
		}}})
		if l := table.Limits()[0]; l.Burst != c.want || l.TenantRates["acme"].Burst != c.wantTenant {
			t.Errorf("got the bursts %d and %d, want %d and %d", l.Burst, l.TenantRates["acme"].Burst, c.want, c.wantTenant)
		}
	}
}
