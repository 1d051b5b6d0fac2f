package routetable_test

import (
	"strings"
	"testing"
)

func TestMonthlyRatesAreValidated(t *testing.T) {
	t.Parallel()
	const noBurst = "cannot be combined with a rate per month"
	tenantWith := func(keys string) string {
		return "tenants: [{name: acme, plan: pro, identify: {header: x-tenant, value: acme}, limits: {" + keys + "}}]\n"
	}
	limit := func(keys string) string {
		return tenantWith("rate: 1/s") + "limits: [{name: l, key: [tenant], " + keys + "}]"
	}
	for _, c := range []struct{ file, want string }{
		{limit("rate: 100/month"), ""},
		{limit("rate: 100/month, cost: llm_tokens"), ""},
		{limit("rate: 100/d, plan_rates: {pro: 9000/month}, tenant_rates: {acme: 1/month}"), ""},
		{limit("rate: 100/month, plan_rates: {pro: 100/s}"), ""},
		{tenantWith("rate: 100/month"), ""},
		{limit("rate: 0/month"), "add credits: true"},
		{limit("rate: 9/month, plan_rates: {pro: 0/month}"), "add credits: true"},
		{limit("rate: 0/month, credits: true, cost: llm_tokens, plan_rates: {pro: 9/month}, plan_overage: {pro: 1}"), ""},
		{limit("rate: 9/d, credits: true, plan_rates: {pro: 0/month}"), ""},
		{limit("rate: 0/month, credits: true, plan_rates: {pro: 0/d}"), "expected 1 to"},
		{limit("rate: 0/month, credits: true, burst: 5, plan_rates: {pro: 9/month}"), noBurst},
		{limit("rate: 9/month, credits: true, plan_rates: {pro: 0/month}, plan_overage: {pro: 1}"), "only its credits"},
		{limit("rate: 9/d, credits: true"), "needs a rate per month"},
		{limit("rate: 0/month, credits: true, scope: node"), "belongs to the whole mesh"},
		{limit("rate: 0/month, credits: true, scope: region"), "belongs to the whole mesh"},
		{"limits: [{name: l, key: [tenant, route], rate: 9/month, credits: true}]", "by tenant alone"},
		{tenantWith("rate: 0/month"), "expected 1 to"},
		{limit("rate: 100/3months"), "1000/month"},
		{limit("rate: 100/month, burst: 100"), noBurst},
		{limit("rate: 100/d, burst: 5, plan_rates: {pro: 9000/month}"), noBurst},
		{limit("rate: 100/d, burst: 5, tenant_rates: {acme: 9000/month}"), noBurst},
		{limit("rate: 90/30d, plan_rates: {pro: 9000/month}"), noBurst},
		{tenantWith("rate: 100/month, burst: 5"), noBurst},
	} {
		if got := problemsIn(t, c.file); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s\ngot %q, want %q", c.file, got, c.want)
		}
	}
}
