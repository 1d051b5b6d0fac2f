package routetable_test

import (
	"fmt"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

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
	const routes = `
upstreams: [{name: app, endpoints: ["http://orders.test"]}]
routes:
  - {name: outer, match: {path_prefix: /orders}, plans: pro, auth: {api_key: {scopes: [a, b]}}, upstream: app}
  - {name: inner, match: {path: /orders/all}, plans: pro, auth: {api_key: {%s}}, upstream: app}
`
	for inner, isOpen := range map[string]bool{"": false, "scopes: a": false, "scopes: [b, a]": false, "scopes: [a, c]": true} {
		file, err := routefile.Decode(nil, routefile.Source{Data: fmt.Appendf(nil, routes, inner)})
		if err != nil {
			t.Fatal(err)
		}
		if got := compileStored(t, file.Spec).AllOpenGuards(); (len(got) > 0) != isOpen {
			t.Errorf("%q: got the open guards %v, want some: %v", inner, got, isOpen)
		}
	}
}
