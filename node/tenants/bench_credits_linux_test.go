package tenants_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
)

const creditBenchRoutes = `
limits:
  - {name: quota, key: tenant, rate: 1000000000/month}
  - {name: prepaid, key: tenant, rate: 0/month, credits: true}
defaults: {route: {auth: {api_key: {}}, plans: [free, pro], respond: {status: 200}}}
routes:
  - {name: quota, match: {path: /s0}, limits: quota}
  - {name: prepaid, match: {path: /s1}, limits: prepaid}`

// BenchmarkARequestOnCredit compares the CPU time of a real node for a request on credit and for a request within a
// quota. The two alternate, so that a busy machine slows both down alike.
func BenchmarkARequestOnCredit(b *testing.B) {
	const requests = 500
	m := &benchMesh{b: b, size: 100, client: new(http.Client)}
	n := nodetest.Start(b, nodetest.Config{Program: *programFlag, Args: []string{"--shed-cpu", "0", "--access-log", "off"}})
	m.nodes = append(m.nodes, n)
	n.Apply(creditBenchRoutes)
	m.fill()
	for i := range m.size {
		totals := api.TenantCreditsRequest{Limit: "prepaid", Granted: new(int64(1e9))}
		_, err := n.Admin.SetTenantCredits(b.Context(), tenantName(i), totals, api.TenantOptions{})
		m.must(err)
	}
	m.await(n, func() error {
		if m.ask(n, 1, keyOf(m.size-1, 0)) != "200 " {
			return errors.New("the last purchase is not served")
		}
		return nil
	})
	var used [2]time.Duration
	rounds := 0
	for b.Loop() {
		for turn := range used {
			route := (turn + rounds) % len(used)
			before := m.cpu()
			for i := range requests {
				if got := m.ask(n, route, keyOf(i%m.size, 0)); got != "200 " {
					b.Fatalf("got the response %q", got)
				}
			}
			used[route] += m.cpu() - before
		}
		rounds++
	}
	b.ReportMetric(float64(used[0].Microseconds())/float64(rounds*requests), "µs/within-quota")
	b.ReportMetric(float64(used[1].Microseconds())/float64(rounds*requests), "µs/on-credit")
	b.ReportMetric(used[1].Seconds()/used[0].Seconds(), "ratio")
}
