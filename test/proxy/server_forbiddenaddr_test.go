package proxy_test

import (
	"context"
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// What a cloud tells its machines is for no client, whatever name leads there. The dialer opens
// nothing: it only says that it was called.
func TestMetadataServicesAreNeverDialled(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"169.254.169.254", "fd00:ec2::254", "fd00:ec2::23", "64:ff9b::a9fe:a9fe", "fe80::1", "fd20:ce::254", "100.100.100.200"} {
		ip := netip.MustParseAddr(address)
		cfg := dataplane.Config{
			Dial:    dialsOnly(t, ""),
			Resolve: func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{ip}, nil },
		}
		for _, to := range []string{netip.AddrPortFrom(ip, 80).String(), "metadata.test:80"} {
			spec := toUpstream(to)
			spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/"}
			g := startGateway(t, cfg, spec)
			if resp, _, _ := g.dial(t).send(get).answer("GET"); resp.StatusCode < 500 {
				t.Errorf("%s as %s: status %d", address, to, resp.StatusCode)
			}
		}
	}
}
