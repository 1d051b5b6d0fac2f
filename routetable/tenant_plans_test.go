package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestPlansAreValidated(t *testing.T) {
	t.Parallel()
	const route = "routes: [{name: r, respond: {status: 200}, plans: pro, limits: l}]\n"
	limit := func(keys string) string { return route + "limits: [{name: l, " + keys + "}]" }
	for _, c := range []struct{ file, want string }{
		{limit("rate: 1/s, key: tenant, plan_rates: {pro: 9/s}"), ""},
		{limit("rate: 1/s, plan_rates: {pro: 9/s}"), "add tenant to key"},
		{limit("concurrency: 1, burst: 2, key: tenant, plan_rates: {pro: 9/s}"), "needs a rate for all other requests"},
		{limit("rate: 1/s, key: tenant, plan_rates: {pro: 0/s}"), "plan_rates.pro (limit/l): expected 1 to"},
		{limit("rate: 1/s, key: tenant, plan_rates: {pro: 9/3m}"), "the plan's burst"},
		{limit("rate: 1/s, key: tenant, plan_rates: {por: 9/s}"), `no route lists the plan "por"`},
		{limit("rate: 1/s, key: tenant, tenant_rates: {acme: 9/s}"), `tenant "acme" does not exist`},
		{"routes: [{name: r, respond: {status: 200}, plans: []}]", "plans"},
		{"routes: [{name: r, respond: {status: 200}, plans: 'free, pro'}]", "as a list in brackets"},
		{"tenants: [{name: a, plan: 'a b', identify: {mtls_san: a}}]", "expected the name of a plan"},
	} {
		if got := problemsIn(t, c.file); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s\ngot %q, want %q", c.file, got, c.want)
		}
	}
}

func TestARouteThatAdmitsMorePlansOrTenantsBypassesAnother(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ winner, protected, want string }{
		{"plans: pro", "plans: pro", ""},
		{"plans: pro", "plans: [free, pro]", ""},
		{"tenants: acme", "plans: pro, tenants: acme", ""},
		{"plans: [free, pro]", "plans: pro", "list of plans"},
		{"plans: pro, tenants: acme", "plans: pro", "list of plans"},
		{"plans: pro, tenants: acme", "tenants: acme", "list of tenants"},
		{"priority: low", "plans: pro", "list of plans"},
		{"plans: pro", "priority: low", "auth"},
	} {
		file := `
tenants: [{name: acme, identify: {mtls_san: acme}}]
upstreams: [{name: u, endpoints: ["http://a"]}]
routes:
  - {name: csv, match: {path_regex: '/.+\.csv'}, upstream: u, auth: {api_key: {}}, ` + c.winner + `}
  - {name: export, match: {path_prefix: /export}, upstream: u, auth: {api_key: {}}, ` + c.protected + `}`
		if got := bypassesIn(t, file); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s before %s: got %q, want %q", c.winner, c.protected, got, c.want)
		}
	}
}

func bypassesIn(t *testing.T, text string) (warnings string) {
	t.Helper()
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
	if err != nil {
		t.Fatal(err)
	}
	table, problems := routetable.Compile(file.Spec)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	for _, p := range table.Bypassed(file.Spec, func(routetable.ID) bool { return true }) {
		warnings += p.Message
	}
	return warnings
}
