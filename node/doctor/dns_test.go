package doctor_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/doctor"
)

func TestProblemsOfTheDNSZoneAreFound(t *testing.T) {
	for want, change := range map[string]func(a, b, c *doctor.DNS){
		"": func(_, _, c *doctor.DNS) { *c = doctor.DNS{Public: true, TTL: time.Hour, Drain: c.Drain} },

		"eu-1, eu-2 have gw.example; us-1 has other.example": func(_, _, c *doctor.DNS) { c.Zone = "other.example" },
		"disagree about the name servers":                    func(_, b, _ *doctor.DNS) { b.NameServers = []string{"ns3.example"} },
		"eu-1 has 30s; eu-2 has 10s":                         func(_, b, _ *doctor.DNS) { b.TTL = 10 * time.Second },
		"gw.example has only one live name server, eu-1":     func(_, b, _ *doctor.DNS) { b.Listens = false },
		"--drain is too short on us-1":                       func(_, _, c *doctor.DNS) { c.Drain = 30 * time.Second },
	} {
		r := well()
		for i := range r.Answers {
			r.Answers[i].DNS = &doctor.DNS{
				Zone: "gw.example", NameServers: []string{"ns1.example", "ns2.example"}, TTL: 30 * time.Second,
				Listens: i < 2, Public: true, Drain: 35 * time.Second,
			}
		}
		slices.Reverse(r.Answers[0].DNS.NameServers) // their order has no meaning
		change(r.Answers[0].DNS, r.Answers[1].DNS, r.Answers[2].DNS)
		var found string
		for _, check := range diagnose(r).Checks {
			for _, f := range check.Findings {
				found += f.What + "\n"
			}
		}
		if !strings.Contains(found, want) || (want == "" && found != "") {
			t.Errorf("got the findings %q, want %q", found, want)
		}
	}
}

func TestAPublicAddressWithoutAListenerIsFound(t *testing.T) {
	for listener, want := range map[string]string{
		"::":          "",
		"0.0.0.0":     "IPv6 address 2001:db8::1",
		"10.0.0.1":    "IPv6 address 2001:db8::1",
		"2001:db8::1": "IPv4 address 192.0.2.1",
	} {
		r := well()
		r.Answers[0].DNS = &doctor.DNS{
			Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")},
			Listeners: []netip.Addr{netip.MustParseAddr(listener)},
		}
		if found := allFindings(r); !strings.Contains(found, want) || strings.Count(found, "\n") != min(1, len(want)) {
			t.Errorf("with a listener on %s, got the findings %q, want %q", listener, found, want)
		}
	}
}
