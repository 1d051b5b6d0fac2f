package tenants_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

const quotaRoutes = `
tenants:
  - {name: org-10, plan: free, identify: {api_key_sha256: ["%x"]}, limits: {rate: 50/month}}
limits:
  - {name: calls, key: tenant, rate: 3/month, plan_rates: {pro: 5/month}}
  - {name: credits, key: tenant, rate: 100/month, cost: "header:x-cost"}
  - {name: daily, key: tenant, rate: 20/d}
  - {name: exports, key: tenant, rate: 7/month}
  - {name: speed, key: tenant, rate: 1000/s}
  - {name: by-route, key: [tenant, route], rate: 1000/d}
routes:
  - {name: counted, match: {path_prefix: /counted}, plans: [free, pro], auth: {api_key: {}}, upstream: api,
     limits: [calls, daily, speed, by-route]}
  - {name: export, match: {path_prefix: /export}, plans: pro, auth: {api_key: {}}, upstream: api, limits: exports}
`

// wantUsage waits until every node reports a usage, which has NAME=USED/LIMIT for each limit.
func (p *platform) wantUsage(tenant, want string) {
	p.t.Helper()
	var got []string
	defer func() { p.t.Logf("the last usage of %s was %v", tenant, got) }()
	for _, n := range p.nodes {
		poll.Until(p.t, "the usage is "+want, func() bool {
			usage, err := n.Admin.TenantUsage(p.t.Context(), tenant)
			got = nil
			for _, q := range usage.Limits {
				got = append(got, fmt.Sprintf("%s=%d/%d", q.Name, q.Used, q.Limit))
			}
			return err == nil && strings.Join(got, " ") == want
		})
	}
}

func TestEveryNodeShowsWhatATenantHasUsedOfItsMonth(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 2)
	p.run("write", "routes apply --wait all "+p.save("quotas.yaml", fmt.Sprintf(quotaRoutes, sha256.Sum256([]byte("in-file")))))
	key := p.signUp("org-1", "free")
	p.wantQuota(key, 3)
	p.expect("/paid", key, "200 ")
	p.expect("/counted", "in-file", "200 ")
	p.wantUsage("org-1", "calls=3/3 credits=1/100 daily=3/20")
	p.wantUsage("org-10", "calls=1/3 credits=0/100 daily=1/20 tenant/org-10=1/50")
	p.run("tenants", "tenant usage org-1", "3/month", "header:x-cost", "-01T00:00:00Z")
	p.fail("tenants", "tenant usage org-2", "there is no tenant")

	limits, err := p.nodes[0].Admin.Limits(t.Context(), "tenant=org-1", true)
	if err != nil {
		t.Fatal(err)
	}
	var shown []string
	for _, l := range limits {
		shown = append(shown, l.Name)
		if slices.ContainsFunc(l.Keys, func(k api.LimitKey) bool { return strings.Contains(k.Of, "org-10") }) {
			t.Errorf("the query for org-1 shows another tenant: %+v", l)
		}
	}
	slices.Sort(shown)
	p.contains("the limits of org-1", strings.Join(shown, " "), "by-route calls credits daily")
	p.run("read", "limits show tenant=org-", "tenant=org-1 ", "tenant=org-10 ")

	p.run("tenants", "tenant put org-1 --plan pro --wait all")
	p.wantUsage("org-1", "calls=0/5 credits=1/100 daily=3/20 exports=0/7")
	p.run("tenants", "tenant put org-1 --plan free --wait all")
	p.wantQuota(key, 0)
	p.run("write", "limits reset calls tenant=org-1")
	p.run("write", "limits reset tenant/org-10")
	p.wantUsage("org-10", "calls=1/3 credits=0/100 daily=1/20 tenant/org-10=0/50")
	p.wantUsage("org-1", "calls=0/3 credits=1/100 daily=3/20")
	p.wantQuota(key, 3)

	p.run("tenants", "tenant remove org-1 --wait all")
	p.signUp("org-1", "free")
	p.wantUsage("org-1", "calls=0/3 credits=0/100 daily=0/20")
}

func TestEveryNodeShowsTheUseOfAnHourlyLimitWithASmallBurst(t *testing.T) {
	t.Parallel()
	const routes = `
limits:
  - {name: hourly, key: tenant, rate: 600/h, burst: 10}
routes:
  - {name: counted, match: {path_prefix: /counted}, plans: free, auth: {api_key: {}}, upstream: api, limits: hourly}
`
	p := startPlatform(t, 2)
	p.run("write", "routes apply --wait all "+p.save("hourly.yaml", routes))
	key := p.signUp("acme", "free")
	isMostlyUsed := func(q api.TenantQuota) bool { return q.Name == "hourly" && q.Used > 5 && q.Remaining < 5 }
	for _, n := range p.nodes {
		poll.Until(t, "most of the burst is shown as used", func() bool {
			p.ask("/counted", key)
			usage, err := n.Admin.TenantUsage(t.Context(), "acme")
			return err == nil && slices.ContainsFunc(usage.Limits, isMostlyUsed)
		})
	}
}
