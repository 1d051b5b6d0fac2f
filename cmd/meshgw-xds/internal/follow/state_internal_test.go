package follow

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

func TestEachAddressOfAHostNameHasItsOwnHealth(t *testing.T) {
	t.Parallel()
	got := New(nil, nil, zerolog.Nop()).places(&api.Endpoint{URL: "http://greeter.test:50051", Weight: 100, Healthy: true, Addresses: []api.EndpointAddress{
		{IP: netip.MustParseAddr("10.0.0.1")}, {IP: netip.MustParseAddr("10.0.0.2"), Healthy: true},
	}})
	want := []translate.Endpoint{
		{Address: netip.MustParseAddrPort("10.0.0.1:50051"), Weight: 50},
		{Address: netip.MustParseAddrPort("10.0.0.2:50051"), Weight: 50, Healthy: true},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAFailingAddressInAnotherRegionIsUnhealthy(t *testing.T) {
	t.Parallel()
	failing, healthy := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	lookup := func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{failing, healthy}, nil }
	f := New(nil, nil, zerolog.Nop())
	f.hosts = discovery.NewHosts(lookup, zerolog.Nop(), f.lookups.Go, func() {})
	f.hosts.SetNames(map[string]bool{"greeter.test": true})
	f.hosts.Refresh(time.Now())
	f.lookups.Wait()
	got := f.places(&api.Endpoint{URL: "http://greeter.test:50051", Weight: 100, Healthy: true, FailingAddresses: []netip.Addr{failing}})
	want := []translate.Endpoint{
		{Address: netip.AddrPortFrom(failing, 50051), Weight: 50},
		{Address: netip.AddrPortFrom(healthy, 50051), Weight: 50, Healthy: true},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
