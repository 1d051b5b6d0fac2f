package routetable_test

import (
	"strings"
	"testing"
)

func TestARegionalLimitCannotBeALongQuota(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"concurrency: 10":                                   "",
		"rate: 10/m, burst: 10":                             "",
		"rate: 123/m, cost: llm_tokens":                     "",
		"rate: 1000/h, burst: 10":                           "",
		"rate: 10/m, burst: 10, plan_rates: {pro: 100/s}":   "",
		"rate: 10/m, burst: 11":                             "10/m takes more than a minute to refill a burst of 11",
		"rate: 1000/d":                                      "1000/d takes more than a minute to refill a burst of 1000",
		"rate: 1000/h, cost: llm_tokens":                    "1000/h takes more than a minute",
		"rate: 1000000/month":                               "a rate per month cannot be combined with scope: region",
		"rate: 5/s, plan_rates: {pro: 9000/month}":          "plan_rates.pro",
		"rate: 5/s, tenant_rates: {acme: 9000/d}":           "tenant_rates.acme",
		"rate: 0/s, burst: 5, tenant_rates: {acme: 9000/d}": "expected 1 to",
	} {
		file := "tenants: [{name: acme, plan: pro, identify: {header: x-tenant, value: acme}}]\n" +
			"limits: [{name: l, key: [tenant], scope: region, " + keys + "}]"
		if got := problemsIn(t, file); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s\ngot %q, want %q", keys, got, want)
		}
	}
}
