package proxy_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/tabletest"
)

func steadyAmongServices(tb testing.TB, count int, hasTeams bool) func() {
	tb.Helper()
	return steadyWith(tb, dataplane.Config{Requests: ring()}, func(addr string) *routetable.Spec {
		return tabletest.Services(count, hasTeams, "http://"+addr)
	}, "")
}

// BenchmarkTeams sends requests in turn through 200 teams of 25 routes, and through the same routes without teams. It
// compares the quickest batches, which other processes have disturbed least.
func BenchmarkTeams(b *testing.B) {
	requests := []func(){steadyAmongServices(b, 200, true), steadyAmongServices(b, 200, false)}
	quickest := []time.Duration{time.Hour, time.Hour}
	for b.Loop() {
		for i, request := range requests {
			start := time.Now()
			for range 50 {
				request()
			}
			quickest[i] = min(quickest[i], time.Since(start))
		}
	}
	b.ReportMetric(float64(quickest[0])/float64(quickest[1]), "teams/none")
}

func TestARequestInAnAreaDoesNotAllocate(t *testing.T) {
	holdToBudget(t, steadyAmongServices(t, 2, true), 0)
}
