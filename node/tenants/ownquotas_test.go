package tenants_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

// wantPolicy sends requests until one is admitted, and checks the quota that its headers show.
func (p *platform) wantPolicy(key, want string) {
	p.t.Helper()
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, "http://"+p.nodes[0].Listen.HTTP+"/counted", nil)
	if err != nil {
		p.t.Fatal(err)
	}
	request.Header.Set("x-api-key", key)
	poll.Until(p.t, "a request is admitted", func() bool {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			p.t.Fatal(err)
		}
		defer response.Body.Close()
		if got := response.Header.Get("RateLimit-Policy"); !strings.Contains(got, want) {
			p.t.Fatalf("got RateLimit-Policy: %s, want %s", got, want)
		}
		return response.StatusCode == http.StatusOK
	})
}

func TestAnOwnQuotaAndOverageContinueTheCount(t *testing.T) {
	t.Parallel()
	p, month := startBilling(t)
	key := p.signUp("acme", "free")
	p.wantQuota(key, 3)
	p.run("tenants", "tenant put acme --quota calls=6 --wait all", "own quota of calls: 6")
	p.run("tenants", "tenant put acme --overage calls=2 --wait all", "own quota of calls: 6", "own overage of calls: 2")
	p.wantPolicy(key, `"calls";q=8`)
	p.wantQuota(key, 4)
	p.wantAmounts("acme", api.TenantQuota{Limit: 6, Used: 8, Overage: 2})
	p.wantQuota(p.signUp("other", "free"), 3)

	export := p.save("export.json", p.run("tenants", "tenant export", `"quotas":{"calls":{"quota":6,"overage":2}}`))
	p.run("tenants", "tenant put acme --quota calls= --wait all")
	p.wantAmounts("acme", api.TenantQuota{Limit: 3, Used: 8, Overage: 2}) // the statement still bills it
	p.run("tenants", "tenant usage acme -o csv --month "+month.String(), ",6,8,false,false,0,2,")
	p.run("tenants", "tenant import --wait all "+export, "kept the own quotas of 1 tenant")
	p.run("tenants", "tenant put acme --quota calls=6 --wait all")
	p.setClocks(month+1, 2)
	p.wantAmounts("acme", api.TenantQuota{Limit: 6, Remaining: 6})
}

func TestLimitsShowHasWhatIsLeftOfAnOwnQuotaAndOfExtraCalls(t *testing.T) {
	t.Parallel()
	p, _ := startBilling(t)
	wantRow := func(command, row string) {
		t.Helper()
		var shown string
		defer func() { t.Logf("%s has printed\n%s", command, shown) }()
		poll.Until(t, command+" has the row "+row, func() bool {
			shown = p.run("read", command)
			return strings.Contains(strings.Join(strings.Fields(shown), " "), row)
		})
	}
	key := p.signUp("acme", "free")
	p.run("tenants", "tenant put acme --quota calls=60 --wait all")
	p.wantPolicy(key, `"calls";q=60`)
	p.wantPolicy(p.signUp("other", "free"), `"calls";q=3`)
	wantRow("limits show tenant=acme", "tenant=acme 1 59 ")
	wantRow("limits show calls", "tenant=acme 1 59 ")
	wantRow("limits show tenant=other", "tenant=other 1 2 ")
	p.run("tenants", "tenant extra other calls 10")
	wantRow("limits show tenant=other", "tenant=other 1 12 ")
}

func TestAWrongOwnQuotaChangesNothing(t *testing.T) {
	t.Parallel()
	p, _ := startBilling(t)
	for flags, want := range map[string]string{
		"--quota shared=5":                 `no monthly limit "shared"`,
		"--quota calls=0":                  "from 1 to",
		"--overage calls=-1":               "from 0 to",
		"--quota calls=2,000":              "such as calls=5000",
		"--quota 5":                        "such as calls=5000",
		"--quota calls=1 --quota calls=2":  "twice",
		"--quota calls= --overage calls=2": "twice",
	} {
		p.fail("tenants", "tenant put acme --plan free "+flags, want)
	}
	p.fail("tenants", "tenant show acme", "no stored tenant")
}
