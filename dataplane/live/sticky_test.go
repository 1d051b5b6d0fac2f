package live

import (
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// stickyView returns the sticky values at a node of the region own, for an upstream that has the same URL in each of the
// regions. The node has resolved the URL of its own region to ips.
func stickyView(own, header string, ips []string, regions ...string) *StickyCookies {
	sticky := &routetable.Sticky{Header: header}
	spec := &routetable.Upstream{Balance: &routetable.Balance{Sticky: sticky}}
	u := &Upstream{CompiledUpstream: &routetable.CompiledUpstream{Name: "cart", Spec: spec, Sticky: sticky}}
	add := func(region string, ip netip.Addr) {
		e := new(endpoint.Endpoint)
		e.Configured = routetable.Address{URL: "http://cart:8080", Region: region}
		e.Local = region == own
		e.IP = ip
		u.Endpoints = append(u.Endpoints, e)
	}
	for _, region := range regions {
		if region != own || len(ips) == 0 {
			add(region, netip.Addr{})
			continue
		}
		for _, ip := range ips {
			add(region, netip.MustParseAddr(ip))
		}
	}
	u.siblings = endpoint.GroupSiblings(u.Endpoints)
	sessions := StickySessions{Secret: func() *quota.Secret { return &quota.Secret{1} }}
	return sessions.Cookies(u)
}

func TestAStickyValueNamesOneEndpointIfRegionsHaveTheSameURL(t *testing.T) {
	siblings := []string{"10.0.0.1", "10.0.0.2"}
	for _, test := range []struct {
		name, header   string
		ips            []string
		worksElsewhere bool
	}{
		{"a cookie", "", nil, true},
		{"a header", "x-session", nil, true},
		{"a cookie for a name with two addresses", "", siblings, false},
		{"a header for a name with two addresses", "x-session", siblings, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			for home, other := range map[string]string{"eu": "us", "us": "eu"} {
				alone := stickyView(home, test.header, test.ips, home)
				both := stickyView(home, test.header, test.ips, "eu", "us")
				// expect checks where a node sends the sessions that a node of home has begun.
				expect := func(what string, issuer, reader *StickyCookies) {
					t.Helper()
					for e, value := range issuer.Values {
						got := reader.Find([]byte(value))
						isRight := got != nil && got.Configured.Region == home && (!got.Local || got.IP == e.IP)
						if e.Local && !isRight {
							t.Errorf("%s: a session of %s does not stay on its endpoint", what, home)
						}
					}
				}
				expect("in its own region", both, both)
				expect("after another region has got the URL", alone, both)
				expect("after the other region has lost the URL", both, alone)
				if test.worksElsewhere {
					expect("in the other region", both, stickyView(other, test.header, test.ips, "eu", "us"))
				}
			}
		})
	}
}

// Nodes of different releases must issue the same value, or an upgrade would end all sessions.
func TestTheStickyValueOfAUniqueURLIsStable(t *testing.T) {
	view := stickyView("eu", "", nil, "eu")
	const want = "5d5pyCRLi3-nF0ocDxSy7g"
	if got := view.Values[view.Find([]byte(want))]; got != want {
		t.Errorf("got the values %v, want %s", view.Values, want)
	}
}
