package follow

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"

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
