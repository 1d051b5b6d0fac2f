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
		{limit("rate: 0/month"), "expected 1 to"},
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
