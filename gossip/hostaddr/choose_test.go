package hostaddr

import (
	"net/netip"
	"testing"
)

func addrs(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

func TestTheReachableAddressIsChosen(t *testing.T) {
	lo := Interface{Name: "lo", Addrs: addrs("127.0.0.1", "::1")}
	docker := Interface{Name: "docker0", Bridge: true, Addrs: addrs("172.17.0.1")}
	eth := Interface{Name: "eth0", Default4: true, Addrs: addrs("10.77.0.1", "fe80::1")}
	both := Interface{Name: "eth0", Default4: true, Default6: true, Addrs: addrs("10.77.0.1", "2001:db8::1", "fe80::1")}
	six := Interface{Name: "eth0", Default6: true, Addrs: addrs("fe80::1", "2001:db8::1")}
	nat := Interface{Name: "eth0", Default4: true, Addrs: addrs("10.0.2.15")} // the same on every virtual machine of a developer
	private := Interface{Name: "eth1", Addrs: addrs("192.168.56.11")}
	for _, c := range []struct {
		name   string
		nics   []Interface
		around Hints
		only4  bool
		want   string // empty = none
	}{
		{name: "a machine with Docker", nics: []Interface{lo, docker, eth}, want: "10.77.0.1"},
		{name: "both families", nics: []Interface{lo, both}, want: "10.77.0.1"},
		{name: "IPv6 alone, and Docker", nics: []Interface{lo, docker, six}, want: "2001:db8::1"},
		{name: "IPv6 alone, bound to IPv4", nics: []Interface{lo, six}, only4: true},
		{name: "a lease is pending", nics: []Interface{lo, docker, {Name: "eth0", Addrs: addrs("fe80::1")}}},
		{name: "no lease has come", nics: []Interface{lo, {Name: "eth0", Addrs: addrs("169.254.7.7")}}, want: "169.254.7.7"},
		{name: "a network that leads nowhere else", nics: []Interface{lo, docker, private}, want: "192.168.56.11"},
		{name: "a public and a private network", nics: []Interface{lo, {Name: "eth0", Addrs: addrs("198.51.100.7")}, private}, want: "192.168.56.11"},
		{name: "the first address of the default route's interface", nics: []Interface{{Name: "eth0", Default4: true, Addrs: addrs("198.51.100.7", "10.18.0.5")}}, want: "198.51.100.7"},
		{name: "seeds name the other network", nics: []Interface{lo, nat, private}, around: Hints{SeedAddrs: addrs("192.168.56.10", "192.168.56.11")}, want: "192.168.56.11"},
		{name: "seeds are in the other network", nics: []Interface{lo, nat, private}, around: Hints{SourceAddrs: addrs("192.168.56.11", "192.168.56.11")}, want: "192.168.56.11"},
		{name: "some are here and some there", nics: []Interface{lo, eth, private}, around: Hints{SourceAddrs: addrs("192.168.56.11", "10.77.0.1")}, want: "10.77.0.1"},
		{name: "a seed that two machines take in turn", nics: []Interface{{Name: "eth0", Default4: true, Addrs: addrs("10.77.0.1", "10.77.0.100")}}, around: Hints{SeedAddrs: addrs("10.77.0.100")}, want: "10.77.0.1"},
		{name: "seeds have IPv6", nics: []Interface{lo, both}, around: Hints{SourceAddrs: addrs("2001:db8::1")}, want: "2001:db8::1"},
		{name: "peers have seen another", nics: []Interface{lo, nat, private}, around: Hints{SeenByPeers: netip.MustParseAddr("192.168.56.11"), SourceAddrs: addrs("10.0.2.15")}, want: "192.168.56.11"},
		{name: "peers have seen that of a router", nics: []Interface{lo, eth}, around: Hints{SeenByPeers: netip.MustParseAddr("198.51.100.7")}, want: "10.77.0.1"},
	} {
		got := Choose(c.nics, c.around, c.only4)
		if got.IsValid() != (c.want != "") || (got.IsValid() && got.String() != c.want) {
			t.Errorf("%s: got %v, want %q", c.name, got, c.want)
		}
	}
}
