package routetable_test

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func TestARouteAdmitsAddressesByItsAllowAndDenyLists(t *testing.T) {
	t.Parallel()
	allow := &routetable.CIDRs{CIDRs: []string{"10.0.0.0/8", "2001:db8::/32", "192.0.2.7"}}
	deny := &routetable.CIDRs{CIDRs: []string{"2001:db8:1::/48"}}
	for i := range 1000 {
		deny.CIDRs = append(deny.CIDRs, fmt.Sprintf("10.%d.%d.0/25", i/256, i%256))
	}
	for _, test := range []struct {
		allow, deny *routetable.CIDRs
		want        map[string]bool
	}{
		{nil, nil, map[string]bool{"10.0.0.1": true, "::1": true}},
		{allow, nil, map[string]bool{"10.0.0.1": true, "192.0.2.7": true, "192.0.2.8": false, "::1": false}},
		{nil, deny, map[string]bool{"10.3.231.127": false, "10.3.231.128": true, "10.3.232.1": true, "::1": true}},
		{allow, deny, map[string]bool{"10.0.0.1": false, "10.0.0.129": true, "11.0.0.1": false, "2001:db8:1::1": false, "2001:db8:2::1": true}},
	} {
		route := routetable.Route{Name: "a", Allow: test.allow, Deny: test.deny, Respond: &routetable.Respond{Status: 200}}
		table, problems := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{route}})
		if err := problems.Err(); err != nil {
			t.Fatal(err)
		}
		for address, want := range test.want {
			if got := table.CompiledRoutes()[0].AdmitsAddress(netip.MustParseAddr(address)); got != want {
				t.Errorf("%s with allow %t and deny %t: got %t, want %t", address, test.allow != nil, test.deny != nil, got, want)
			}
		}
	}
}
