package main

import (
	"slices"
	"strings"
	"testing"
)

// This checks the acceptance table without its slow scenarios, and with fewer seeds than
// the command uses.
func TestRequirementsAreMet(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates many meshes; make test-long runs it")
	}
	slow := func(name string) bool {
		isLarge := strings.HasSuffix(name, "N200") || strings.HasSuffix(name, "N1000")
		return isLarge || (strings.HasPrefix(name, "crash-equal") && !strings.HasSuffix(name, "-3"))
	}
	one, two := newRuns(1, 1), newRuns(1, 2)
	for _, w := range requirements() {
		w.scenarios = slices.DeleteFunc(slices.Clone(w.scenarios), slow)
		t.Run(w.text, func(t *testing.T) {
			seeds := two
			if len(w.scenarios) == 10 {
				seeds = one
			}
			if r := w.measure(seeds); !w.met(r) {
				t.Error(w.show(r))
			}
		})
	}
}

func TestTrafficOfManyTenants(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates many tenants; make test-long runs it")
	}
	if b := tenantsTraffic(1); b > 150e3 || b < 1e3 {
		t.Errorf("%.0f B/s per node, want at most 150 kB/s", b)
	}
}

func TestClocksOfNodesDoNotMatter(t *testing.T) {
	if !clockSkewIgnored(1) {
		t.Error("clocks that are off change decisions")
	}
}

func TestSameSeedSameResult(t *testing.T) {
	sc := scenarioNamed("loss30-hop-N50")
	sc.seed = 5
	if a, b := run(sc, &quotaLimiter{}), run(sc, &quotaLimiter{}); a != b {
		t.Errorf("%+v\n%+v", a, b)
	}
}

func TestLimitsStayExactWithSkewAndLoss(t *testing.T) {
	const seed = 1
	resultOf := func(name string) result {
		return worstOf(scenarioNamed(name), seed, 1, func() limiter { return &quotaLimiter{} })
	}
	for what, percent := range map[string]float64{
		"admitted above a steady limit":      resultOf("steady-2R-N10").overShort,
		"admitted above the limit with loss": resultOf("loss30-skew-N50").overShort,
		"refused below the limit with skew":  resultOf("skew90-0.8R-N50").refused,
	} {
		if percent > 3 {
			t.Errorf("%s: got %.1f %%, want at most 3 %%", what, percent)
		}
	}
}
