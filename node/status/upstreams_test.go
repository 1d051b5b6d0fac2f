package status

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/failover"
)

func TestAnAddressFailsIfMostOfItsChecksFail(t *testing.T) {
	t.Parallel()
	const up, down, unknown = failover.CheckUp, failover.CheckDown, failover.CheckUnknown
	checks := addressChecks{}
	for address, verdicts := range map[string][]failover.CheckVerdict{
		"10.0.0.1": {down, down, up}, "10.0.0.2": {down, up}, "10.0.0.3": {unknown}, "10.0.0.4": {down, unknown, unknown}, failover.AllAddresses: {down},
	} {
		for _, check := range verdicts {
			checks.add(failover.Verdict{Upstream: "greeter", URL: "http://greeter.test", Address: address, Check: check})
		}
	}
	want := []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.4")}
	if got := checks.failing("greeter", "http://greeter.test"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
