package routetable_test

import "testing"

func TestTheScopesOfARouteAreChecked(t *testing.T) {
	for keys, want := range map[string]string{
		"plans: pro, auth: {api_key: {scopes: []}}":       "expected at least one scope",
		`plans: pro, auth: {api_key: {scopes: ""}}`:       "scope",
		`plans: pro, auth: {api_key: {scopes: "a:*"}}`:    "expected a scope of 1 to 64",
		`plans: pro, auth: {api_key: {scopes: ["a, b"]}}`: "expected a scope of 1 to 64",
		"auth: {api_key: {scopes: read}}":                 "needs plans",
	} {
		expectFinding(t, proxied(keys), want)
	}
}

func TestAWiderListOfScopesBelowARouteNeedsAnExemption(t *testing.T) {
	expectFinding(t, `
routes:
  - {name: write, match: {path_prefix: /orders}, plans: pro, auth: {api_key: {scopes: write}}, upstream: "http://orders.test"}
  - {name: read, match: {path: /orders/all}, plans: pro, auth: {api_key: {scopes: [read, write]}}, upstream: "http://orders.test"}
`, "exempt_from")
}
