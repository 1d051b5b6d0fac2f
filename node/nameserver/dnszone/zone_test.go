package dnszone_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/meshgw/meshgw/node/nameserver/dnszone"
)

var settings = dnszone.Settings{Name: "gw.example.com", NameServers: []string{"ns1.example.com", "ns2.example.com"}, TTL: 30 * time.Second}

// node returns a node whose region is the part of its name before the hyphen.
func node(name string, state dnszone.State, addresses ...string) dnszone.Node {
	region, _, _ := strings.Cut(name, "-")
	n := dnszone.Node{Name: name, Region: region, Weight: 100, State: state}
	for _, a := range addresses {
		n.Addresses = append(n.Addresses, netip.MustParseAddr(a))
	}
	return n
}

// meshOf returns a mesh as its first node sees it. The regions lie on a line in the order ap, eu, us, sa.
func meshOf(nodes ...dnszone.Node) dnszone.Mesh {
	positions := map[string]time.Duration{"ap": 0, "eu": 100, "us": 170, "sa": 200}
	return dnszone.Mesh{Self: nodes[0].Name, Nodes: nodes, RTT: func(from, to string) time.Duration {
		return (positions[from[:2]] - positions[to[:2]]).Abs()
	}}
}

func zoneOf(nodes ...dnszone.Node) *dnszone.Zone { return dnszone.New(settings, meshOf(nodes...)) }

func pack(tb testing.TB, m *dns.Msg) []byte {
	tb.Helper()
	message, err := m.Pack()
	if err != nil {
		tb.Fatal(err)
	}
	return message
}

func respond(t *testing.T, z *dnszone.Zone, q dnszone.Query) *dns.Msg {
	t.Helper()
	if q.Random == nil {
		q.Random = rand.IntN
	}
	response, _ := z.Respond(q, nil)
	if response == nil {
		return nil
	}
	m := new(dns.Msg)
	if err := m.Unpack(response); err != nil {
		t.Fatal(err)
	}
	return m
}

func question(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name, kind) }

// summary returns the response code, the sorted data of the answers, and the types in the authority section.
func summary(m *dns.Msg) string {
	var parts []string
	for _, record := range m.Answer {
		parts = append(parts, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	slices.Sort(parts)
	for _, record := range m.Ns {
		parts = append(parts, fmt.Sprintf("[%s %d]", dns.Type(record.Header().Rrtype), record.Header().Ttl))
	}
	return strings.Join(slices.Insert(parts, 0, dns.RcodeToString[m.Rcode]), " ")
}

func expect(t *testing.T, z *dnszone.Zone, name string, kind uint16, want string) {
	t.Helper()
	m := respond(t, z, dnszone.Query{Message: pack(t, question(name, kind))})
	if got := summary(m); got != want {
		t.Errorf("%s %s: got %q, want %q", name, dns.Type(kind), got, want)
	}
	if isAnswer := m.Rcode == dns.RcodeSuccess || m.Rcode == dns.RcodeNameError; m.Authoritative != isAnswer || m.RecursionAvailable {
		t.Errorf("%s %s: got the flags %+v", name, dns.Type(kind), m.MsgHdr)
	}
}

func TestEachKindOfQuestionGetsItsAnswer(t *testing.T) {
	dotted := node("us-2", dnszone.Serving, "192.0.2.5")
	dotted.Region = "West.Coast"
	z := zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1"), node("eu-2", dnszone.Serving, "192.0.2.2", "192.0.2.1"),
		node("eu-3", dnszone.Serving), node("us-1", dnszone.Serving, "192.0.2.3"), dotted)
	for _, tt := range []struct {
		name string
		kind uint16
		want string
	}{
		{"gw.example.com.", dns.TypeA, "NOERROR 192.0.2.1 192.0.2.2"},
		{"US.gW.example.COM.", dns.TypeA, "NOERROR 192.0.2.3"},
		{"west.coast.gw.example.com.", dns.TypeA, "NOERROR 192.0.2.5"},
		{"coast.gw.example.com.", dns.TypeA, "NOERROR [SOA 30]"},
		{"gw.example.com.", dns.TypeAAAA, "NOERROR [SOA 30]"},
		{"gw.example.com.", dns.TypeCAA, "NOERROR [SOA 30]"},
		{"us.gw.example.com.", dns.TypeNS, "NOERROR [SOA 30]"},
		{"gw.example.com.", dns.TypeNS, "NOERROR ns1.example.com. ns2.example.com."},
		{"gw.example.com.", dns.TypeSOA, "NOERROR ns1.example.com. hostmaster.gw.example.com. 1 7200 1800 1209600 30"},
		{"gw.example.com.", dns.TypeANY, `NOERROR "RFC8482" ""`},
		{"_acme-challenge.gw.example.com.", dns.TypeTXT, "NOERROR [SOA 0]"},
		{"mars.gw.example.com.", dns.TypeA, "NXDOMAIN [SOA 30]"},
		{"example.com.", dns.TypeA, "REFUSED"},
		{"xgw.example.com.", dns.TypeA, "REFUSED"},
		{`eu\.gw.example.com.`, dns.TypeA, "REFUSED"},
		{".", dns.TypeNS, "REFUSED"},
		{"gw.example.com.", dns.TypeAXFR, "REFUSED"},
		{"gw.example.com.", dns.TypeIXFR, "REFUSED"},
	} {
		expect(t, z, tt.name, tt.kind, tt.want)
	}
}

func TestARegionWithoutServingNodesGetsThoseOfItsNearestRegion(t *testing.T) {
	z := zoneOf(node("eu-1", dnszone.NotServing, "192.0.2.1"), node("ap-1", dnszone.Serving, "192.0.2.2"),
		node("us-1", dnszone.Failed, "192.0.2.3"), node("sa-1", dnszone.Serving, "192.0.2.4", "2001:db8::4"))
	expect(t, z, "gw.example.com.", dns.TypeA, "NOERROR 192.0.2.2")
	expect(t, z, "us.gw.example.com.", dns.TypeA, "NOERROR 192.0.2.4")
	expect(t, z, "ap.gw.example.com.", dns.TypeAAAA, "NOERROR 2001:db8::4")
}

func TestAllKnownAddressesAreAnsweredIfNoNodeServes(t *testing.T) {
	left := node("us-2", dnszone.Left, "192.0.2.3")
	z := zoneOf(node("eu-1", dnszone.NotServing, "192.0.2.1"), node("us-1", dnszone.Failed, "192.0.2.2"), left, node("ap-1", dnszone.Serving))
	expect(t, z, "gw.example.com.", dns.TypeA, "NOERROR 192.0.2.1 192.0.2.2")
	expect(t, z, "ap.gw.example.com.", dns.TypeA, "NOERROR 192.0.2.1 192.0.2.2")
	expect(t, zoneOf(node("eu-1", dnszone.Serving), left), "gw.example.com.", dns.TypeA, "NOERROR 192.0.2.3")
}

// Clients prefer IPv6, so they would wait for the failed node although another node serves.
func TestAFailedNodeIsNotAnsweredForBeingTheLastWithIPv6(t *testing.T) {
	z := zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1"), node("eu-2", dnszone.Failed, "192.0.2.2", "2001:db8::2"))
	expect(t, z, "gw.example.com.", dns.TypeAAAA, "NOERROR [SOA 30]")
}

func TestANameServerThatHasNotHeardFromTheMeshDeniesNothing(t *testing.T) {
	mesh := meshOf(node("eu-1", dnszone.NotServing, "192.0.2.1"))
	mesh.Incomplete = true
	expect(t, dnszone.New(settings, mesh), "gw.example.com.", dns.TypeA, "SERVFAIL")
	mesh.Nodes[0].State = dnszone.Serving
	expect(t, dnszone.New(settings, mesh), "gw.example.com.", dns.TypeA, "NOERROR 192.0.2.1")
	expect(t, dnszone.New(settings, mesh), "us.gw.example.com.", dns.TypeA, "SERVFAIL")
	challenge := dnszone.Query{Message: pack(t, question("_acme-challenge.gw.example.com.", dns.TypeTXT))}
	if m := respond(t, dnszone.New(settings, mesh), challenge); m.Rcode != dns.RcodeServerFailure {
		t.Errorf("without challenges, got %s, want SERVFAIL", summary(m))
	}
	challenge.Challenges = []string{"value"}
	if m := respond(t, dnszone.New(settings, mesh), challenge); len(m.Answer) != 1 {
		t.Errorf("got %s, want the challenge", summary(m))
	}
}

// With "*.example.org CNAME gw.example.com", a CA's query for _acme-challenge.shop.example.org ends at the zone's name.
func TestAWildcardCNAMELeadsToTheChallenges(t *testing.T) {
	mesh := meshOf(node("eu-1", dnszone.Serving, "192.0.2.1"))
	for _, name := range []string{"gw.example.com.", "eu.gw.example.com."} {
		z := dnszone.New(settings, mesh)
		expect(t, z, name, dns.TypeTXT, "NOERROR [SOA 0]")
		m := respond(t, z, dnszone.Query{Message: pack(t, question(name, dns.TypeTXT)), Challenges: []string{"value"}})
		if summary(m) != `NOERROR "value"` || m.Answer[0].Header().Ttl != 0 {
			t.Errorf("%s: got %v, want the challenge with a TTL of 0", name, m)
		}
	}
	mesh.Incomplete = true
	expect(t, dnszone.New(settings, mesh), "gw.example.com.", dns.TypeTXT, "SERVFAIL")
}

func TestAnUnknownOpcodeIsNotMistakenForMissingEDNS(t *testing.T) {
	notify := new(dns.Msg).SetNotify("gw.example.com.").SetEdns0(1232, false)
	m := respond(t, zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1")), dnszone.Query{Message: pack(t, notify)})
	if m.Rcode != dns.RcodeNotImplemented || m.IsEdns0() == nil || len(m.Answer) > 0 {
		t.Errorf("got %v, want NOTIMP with an OPT record", m)
	}
}

func TestFourDifferentNodesAreDrawnByWeight(t *testing.T) {
	var nodes []dnszone.Node
	for i := range 6 {
		nodes = append(nodes, node(fmt.Sprint("eu-", i), dnszone.Serving, fmt.Sprint("192.0.2.", i)))
		nodes[i].Weight = i + 1
	}
	const draws, totalWeight = 5000, 21
	z := zoneOf(nodes...)
	q := dnszone.Query{Message: pack(t, question("gw.example.com.", dns.TypeA)), Random: rand.New(rand.NewPCG(1, 2)).IntN}
	var first [6]float64
	for range draws {
		m := respond(t, z, q)
		if len(slices.Compact(strings.Fields(summary(m)))) != 1+4 {
			t.Fatalf("got %s, want four different addresses", summary(m))
		}
		first[m.Answer[0].(*dns.A).A.To4()[3]]++
	}
	for i, count := range first {
		if got, want := count/draws, float64(i+1)/totalWeight; math.Abs(got-want) > 0.02 {
			t.Errorf("node %d comes first in a share of %.3f, want %.3f", i, got, want)
		}
	}
}

func TestTheResponseRepeatsTheSpellingOfTheQuestion(t *testing.T) {
	const name = "Eu.GW.exAmple.com."
	m := respond(t, zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1")), dnszone.Query{Message: pack(t, question(name, dns.TypeA))})
	if m.Question[0].Name != name || m.Answer[0].Header().Name != name || m.Answer[0].Header().Ttl != 30 {
		t.Errorf("got %v", m)
	}
}

func TestLargeAnswersNeedEDNSOrTCP(t *testing.T) {
	z := zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1"))
	for _, tt := range []struct {
		values    int
		edns, tcp bool
		truncated bool
	}{{values: 2}, {values: 15, truncated: true}, {values: 15, edns: true}, {values: 40, edns: true, truncated: true}, {values: 40, tcp: true}} {
		query := question("_acme-challenge.eu.gw.example.com.", dns.TypeTXT)
		if tt.edns {
			query.SetEdns0(4096, true)
		}
		m := respond(t, z, dnszone.Query{Message: pack(t, query), TCP: tt.tcp, Challenges: slices.Repeat([]string{strings.Repeat("x", 43)}, tt.values)})
		if m.Truncated != tt.truncated || (!tt.truncated && len(m.Answer) != tt.values) || (m.IsEdns0() != nil) != tt.edns {
			t.Errorf("%+v: got %v", tt, m)
		}
	}
}

func TestInvalidQueriesAreRejected(t *testing.T) {
	z := zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1"))
	changed := func(change func(*dns.Msg)) []byte {
		m := question("gw.example.com.", dns.TypeA)
		change(m)
		return pack(t, m)
	}
	const ignored = -1
	for name, tt := range map[string]struct {
		message []byte
		want    int
	}{
		"a response":    {changed(func(m *dns.Msg) { m.Response = true }), ignored},
		"an update":     {changed(func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate }), dns.RcodeNotImplemented},
		"no question":   {changed(func(m *dns.Msg) { m.Question = nil }), dns.RcodeFormatError},
		"two questions": {changed(func(m *dns.Msg) { m.Question = slices.Repeat(m.Question, 2) }), dns.RcodeFormatError},
		"two OPTs":      {changed(func(m *dns.Msg) { m.SetEdns0(512, false).SetEdns0(512, false) }), dns.RcodeFormatError},
		"EDNS 1":        {changed(func(m *dns.Msg) { m.SetEdns0(512, false).IsEdns0().SetVersion(1) }), dns.RcodeBadVers},
		"a pointer":     {[]byte("\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\xc0\x04\x00\x01\x00\x01"), dns.RcodeFormatError},
		"class CH":      {changed(func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS }), dns.RcodeRefused},
	} {
		got := ignored
		if m := respond(t, z, dnszone.Query{Message: tt.message}); m != nil {
			got = m.Rcode
		}
		if got != tt.want {
			t.Errorf("%s: got the response code %d, want %d", name, got, tt.want)
		}
	}
	whole := changed(func(m *dns.Msg) { m.SetEdns0(1232, false) })
	for length := range len(whole) {
		if m := respond(t, z, dnszone.Query{Message: whole[:length]}); m != nil && m.Rcode != dns.RcodeFormatError {
			t.Errorf("the first %d bytes of a query got %s, want FORMERR", length, summary(m))
		}
	}
}

func FuzzRespond(f *testing.F) {
	z := zoneOf(node("eu-1", dnszone.Serving, "192.0.2.1", "2001:db8::1"), node("us-1", dnszone.Failed, "192.0.2.2"))
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeANY, dns.TypeSOA, dns.TypeTXT} {
		f.Add(pack(f, question("gw.example.com.", kind)), false)
		f.Add(pack(f, question("_acme-challenge.us.gw.example.com.", kind).SetEdns0(4096, true)), true)
	}
	f.Fuzz(func(t *testing.T, message []byte, truncate bool) {
		response, _ := z.Respond(dnszone.Query{Message: message, Truncate: truncate, Challenges: []string{"value"}, Random: rand.IntN}, nil)
		if response == nil {
			return
		}
		m := new(dns.Msg)
		if err := m.Unpack(response); err != nil || !m.Response || m.RecursionAvailable || len(response) > 1232 || !bytes.Equal(response[:2], message[:2]) {
			t.Fatalf("got %v and the error %v", m, err)
		}
		if truncate && len(response) > len(message) {
			t.Errorf("a query of %d bytes above the rate limit got %d bytes", len(message), len(response))
		}
	})
}
