package tenants_test

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

// tiers has the plans of platformRoutes. The customer with the number n has the tier n%len(tiers).
var tiers = []struct {
	plan         string
	quota        int
	exportStatus int
}{
	{"free", 2, http.StatusForbidden},
	{"pro", 4, http.StatusOK},
}

const kongTiers = `
_format_version: "3.0"
services:
  - name: api
    url: %q
    routes:
      - {name: counted, paths: [/counted], plugins: [{name: rate-limiting, config: {day: 2}}]}
      - {name: export, paths: [/export], plugins: [{name: acl, config: {allow: [pro]}}]}
plugins:
  - {name: key-auth, config: {key_names: [x-api-key]}}
  - {name: rate-limiting, route: counted, consumer_group: pro, config: {day: 4}}
consumer_groups: [{name: free}, {name: pro}]
consumers:
`

func TestCustomersFromACSVFileKeepTheirRoutesAndRates(t *testing.T) {
	p := startPlatform(t, 2)
	p.save("customers.csv", "customer_id,API Key,plan\n"+customerLines("c%[1]d,key-of-customer-%[1]d,%[2]s\n"))
	p.run("tenants", "tenant import customers.csv --wait all")
	p.wantTiers()
}

func TestKeysFromASecondCSVFileWorkDespiteTheirDates(t *testing.T) {
	p := startPlatform(t, 1)
	p.save("customers.csv", "tenant,plan\nacme,free\n")
	p.save("keys.csv", "tenant,key,created_at\nacme,first-key-of-acme,2020-03-01\n")
	p.save("more.csv", "tenant,key,created_at\nacme,second-key-of-acme,2020-03-01\n")
	p.run("tenants", "tenant import customers.csv")
	p.run("tenants", "tenant import keys.csv", "1 new key")
	p.wantQuota("first-key-of-acme", tiers[0].quota)
	p.run("tenants", "tenant import more.csv", "0 new keys", "--column created=")
	p.run("tenants", "tenant import more.csv --column created=", "1 new key")
}

func TestCustomersFromADeckFileKeepTheirRoutesAndRates(t *testing.T) {
	const consumer = `
  - username: c%[1]d
    keyauth_credentials: [{key: key-of-customer-%[1]d}]
    groups: [{name: %[2]s}]
    acls: [{group: %[2]s}]`
	p := startPlatform(t, 2)
	p.save("kong.yaml", fmt.Sprintf(kongTiers, p.service)+customerLines(consumer))
	p.save("routes.yaml", p.run("write", "import kong kong.yaml --tenants tenants.json"))
	p.run("write", "routes apply routes.yaml --prune --wait all")
	p.run("tenants", "tenant import tenants.json --wait all")
	p.wantTiers()
}

func customerCount() int {
	if os.Getenv("MESHGW_FULL") == "1" {
		return 20_000
	}
	return 1100 // more than one batch of an import
}

// customerLines formats the number and the plan of each customer.
func customerLines(format string) string {
	var lines strings.Builder
	for n := range customerCount() {
		fmt.Fprintf(&lines, format, n, tiers[n%len(tiers)].plan)
	}
	return lines.String()
}

// wantTiers checks the routes and the quota of every customer.
func (p *platform) wantTiers() {
	p.t.Helper()
	for n := range customerCount() {
		tier := tiers[n%len(tiers)]
		key := fmt.Sprint("key-of-customer-", n)
		if got := p.ask("/export", key); !strings.HasPrefix(got, fmt.Sprint(tier.exportStatus)) {
			p.t.Errorf("GET /export: got %q, want %d", got, tier.exportStatus)
		}
		p.wantQuota(key, tier.quota)
		if p.t.Failed() {
			p.t.Fatalf("customer %d lacks the routes or the rate of the plan %s", n, tier.plan)
		}
	}
}
