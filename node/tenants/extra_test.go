package tenants_test

import (
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

// wantAmounts waits until every node shows a tenant's first limit with the amounts of want.
func (p *platform) wantAmounts(tenant string, want api.TenantQuota) {
	p.t.Helper()
	var got api.TenantQuota
	defer func() { p.t.Logf("the last amounts were %+v", got) }()
	for _, n := range p.nodes {
		poll.Until(p.t, "the usage has the amounts", func() bool {
			usage, err := n.Admin.TenantUsage(p.t.Context(), tenant)
			if err != nil {
				p.t.Fatal(err)
			}
			q := usage.Limits[0]
			got = api.TenantQuota{Limit: q.Limit, Used: q.Used, Remaining: q.Remaining, Extra: q.Extra, Overage: q.Overage}
			return got == want
		})
	}
}

func TestExtraCallsRaiseOneQuotaAndKeepTheBill(t *testing.T) {
	t.Parallel()
	p, month := startBilling(t)
	key := p.signUp("acme", "free")
	p.wantQuota(key, 3)
	for range 2 {
		p.run("tenants", "tenant extra acme calls 2", "tenant acme has a quota of 5 for calls")
	}
	p.wantAmounts("acme", api.TenantQuota{Limit: 5, Used: 3, Remaining: 2, Extra: 2})
	p.wantQuota(key, 2)
	p.wantAmounts("acme", api.TenantQuota{Limit: 5, Used: 5, Extra: 2})

	p.fail("read", "tenant extra acme calls 9", "role")
	p.fail("tenants", "tenant extra acme shared 9", "counts by tenant alone")
	p.fail("tenants", "tenant extra nobody calls 9", "no tenant")
	p.fail("tenants", "tenant extra acme calls many", "whole number")
	p.setClocks(month+1, 2)
	p.wantAmounts("acme", api.TenantQuota{Limit: 3, Remaining: 3})
}

func TestOverageIsServedAndReported(t *testing.T) {
	t.Parallel()
	p, _ := startBilling(t)
	const limit = "limits: [{name: calls, key: tenant, rate: 3/month, plan_rates: {pro: 5/month}, plan_overage: "
	p.fail("write", "routes apply "+p.save("wrong.yaml", limit+"{free: 2}}]"), "needs a monthly rate for the plan")
	p.run("write", "routes apply --wait all "+p.save("overage.yaml", limit+"{pro: 2}}]"))
	p.wantQuota(p.signUp("acme", "pro"), 7)
	p.wantAmounts("acme", api.TenantQuota{Limit: 5, Used: 7, Overage: 2})
}
