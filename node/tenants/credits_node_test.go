package tenants_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

// wantBalance waits until every node shows these credits of acme, and what remains with them.
func (p *platform) wantBalance(want api.TenantCredits, remaining int64) {
	p.t.Helper()
	var got api.TenantQuota
	defer func() { p.t.Logf("the last usage was %+v with %+v", got, got.Credits.Totals) }()
	for _, n := range p.nodes {
		poll.Until(p.t, "the usage has the credits", func() bool {
			usage, err := n.Admin.TenantUsage(p.t.Context(), "acme")
			if err != nil {
				p.t.Fatal(err)
			}
			got = usage.Limits[0]
			return got.Credits.Totals != nil && *got.Credits.Totals == want && got.Remaining == remaining
		})
	}
}

// spend sends requests to the last node until count of them are served, and then until one gets 402.
func (p *platform) spend(key string, count int) {
	p.t.Helper()
	for range count {
		poll.Until(p.t, "a request on credit is served", func() bool {
			return strings.HasPrefix(p.ask("/counted", key), "200 ")
		})
	}
	poll.Until(p.t, "the tenant has no credits", func() bool {
		got := p.ask("/counted", key)
		if strings.HasPrefix(got, "200 ") {
			p.t.Fatalf("a request beyond the %d credits was served", count)
		}
		return strings.HasPrefix(got, "402 ") && strings.Contains(got, "no_credits")
	})
}

func TestCreditsAreSoldAtOneNodeAndSpentAtAnother(t *testing.T) {
	t.Parallel()
	p, month := startBilling(t)
	const limit = "limits: [{name: calls, key: tenant, rate: 0/month, plan_rates: {pro: 5/month}, credits: true}]"
	p.run("write", "routes apply --wait all "+p.save("credits.yaml", limit))
	key := p.signUp("acme", "free")
	p.spend(key, 0)
	for range 2 {
		p.run("tenants", "tenant credits acme calls --granted 010 --withdrawn 6 --wait all", "a balance of 4 for calls")
	}
	p.spend(key, 4)
	p.wantBalance(api.TenantCredits{Granted: 10, Withdrawn: 6, Drawn: 4}, 0)
	p.run("tenants", "tenant credits acme calls --granted 13 --wait all", "a balance of 3")
	p.run("tenants", "tenant credits acme calls --granted 3", "granted stays at 13")

	p.setClocks(month+1, 2)
	p.wantBalance(api.TenantCredits{Granted: 13, Withdrawn: 6, Drawn: 4, Balance: 3}, 3)
	p.run("read", "tenant usage acme", "credits: a balance of 3 for calls: 13 granted, 6 withdrawn, 4 drawn")
	statement, _, _ := p.try("read", "tenant usage acme -o csv --month "+month.String())
	p.contains("the statement", statement, ",spans,credits\n", ",4\n")

	// A program with Go's default user agent may be the command of the previous release.
	exportURL := "http://" + p.nodes[0].Listen.Admin + "/v1/tenant-export"
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, exportURL, nil)
	request.Header.Set("Authorization", "Bearer tenants-0123456789abcdef")
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusConflict {
		t.Errorf("an old client got %v and %v for the export, want 409", response, err)
	}
	export := p.save("tenants.json", p.run("tenants", "tenant export", `"granted":13,"withdrawn":6,"drawn":4`))
	p.run("tenants", "tenant remove acme --wait all")
	p.run("tenants", "tenant import --only acme --wait all "+export)
	p.spend(key, 3)
	p.wantBalance(api.TenantCredits{Granted: 13, Withdrawn: 6, Drawn: 7}, 0)

	p.fail("read", "tenant credits acme calls --granted 99", "role")
	p.fail("tenants", "tenant credits acme calls", "--granted, --withdrawn or both")
	p.fail("tenants", "tenant credits acme calls --granted +5", "the whole total")
	p.fail("tenants", "tenant credits acme shared --granted 5", "with credits")
	p.fail("tenants", "tenant credits in-file calls --granted 5", "in the route table")
	fraction := p.save("fraction.json", `[{"name": "acme", "credits": {"calls": {"granted": 1.5}}}]`)
	p.fail("tenants", "tenant import "+fraction, "granted: expected a whole number")

	withCost := strings.Replace(limit, "credits: true", "credits: true, cost: llm_tokens", 1)
	p.run("write", "routes apply --dry-run "+p.save("cost.yaml", withCost), "now count in the new unit")
	without := p.save("without.yaml", "limits: [{name: calls, key: tenant, rate: 5/month}]")
	p.run("write", "routes apply --dry-run "+without, "the balances stay under that name")
}
