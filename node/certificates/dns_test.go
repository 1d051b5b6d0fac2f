package certificates

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"
	"github.com/rs/zerolog"
)

// zone is a name server for example.com that accepts signed updates of TXT records.
type zone struct {
	aliases map[string]string // CNAME records

	mu  sync.Mutex
	txt []string // NAME VALUE
}

const (
	keyName = "acme.example.com."
	secret  = "c2VjcmV0IG9mIHRoZSB0ZXN0"
)

// ServeDNS implements dns.Handler.
func (z *zone) ServeDNS(w dns.ResponseWriter, m *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	answer := new(dns.Msg).SetReply(m)
	switch {
	case w.TsigStatus() != nil || m.IsTsig() == nil:
		answer.Rcode = dns.RcodeNotAuth
	case !dns.IsSubDomain("example.com.", m.Question[0].Name):
		answer.Rcode = dns.RcodeRefused
	case z.aliases[m.Question[0].Name] != "":
		answer.Answer = []dns.RR{&dns.CNAME{Hdr: dns.RR_Header{Name: m.Question[0].Name, Rrtype: dns.TypeCNAME, Class: dns.ClassINET}, Target: z.aliases[m.Question[0].Name]}}
	case m.Opcode == dns.OpcodeUpdate:
		for _, rr := range m.Ns {
			record := rr.Header().Name + " " + strings.Join(rr.(*dns.TXT).Txt, "")
			if rr.Header().Class == dns.ClassNONE {
				z.txt = slices.DeleteFunc(z.txt, func(have string) bool { return have == record })
			} else {
				z.txt = append(z.txt, record)
			}
		}
	case m.Question[0].Name == "example.com." && m.Question[0].Qtype == dns.TypeSOA:
		answer.Answer = []dns.RR{&dns.SOA{Hdr: dns.RR_Header{Name: "example.com.", Rrtype: dns.TypeSOA, Class: dns.ClassINET}, Ns: "ns.example.com.", Mbox: "a.example.com."}}
	}
	if m.IsTsig() != nil {
		answer.SetTsig(keyName, dns.HmacSHA256, 300, time.Now().Unix())
	}
	_ = w.WriteMsg(answer)
}

func (z *zone) records() []string {
	z.mu.Lock()
	defer z.mu.Unlock()
	return slices.Clone(z.txt)
}

// serveZone starts a name server on loopback and returns its address.
func serveZone(t *testing.T, z *zone) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{Listener: l, Handler: z, TsigSecret: map[string]string{keyName: secret}, MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.ActivateAndServe() })
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	return l.Addr().String()
}

func write(t *testing.T, name, content string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// withoutResolvers has a solver not ask the resolvers of the system.
func withoutResolvers(s *dnsSolver) {
	none := func(context.Context, string) (string, error) { return "", nil }
	switch records := s.records.(type) {
	case *dnsUpdate:
		records.alias = none
	case *dnsCommand:
		records.alias = none
	}
}

func TestTXTRecords(t *testing.T) {
	t.Parallel()
	z := new(zone)
	key := write(t, "tsig.key", "key \"acme.example.com\" {\n\talgorithm hmac-sha256;\n\tsecret \""+secret+"\";\n};\n", 0o600)
	said := filepath.Join(t.TempDir(), "said")
	command := write(t, "hook", "#!/bin/sh\necho \"$@\" >> '"+said+"'\n", 0o700)
	challenge := acme.Challenge{Type: acme.ChallengeTypeDNS01, KeyAuthorization: "token.key", Identifier: acme.Identifier{Type: "dns", Value: "shop.example.com"}}
	want := "_acme-challenge.shop.example.com. " + challenge.DNS01KeyAuthorization()
	for name, tt := range map[string]struct {
		setting, key string
		during       func() string
	}{
		"update": {UpdateDNS + serveZone(t, z), key, func() string { return strings.Join(z.records(), "\n") }},
		"exec": {ExecDNS + command, "", func() string {
			data, _ := os.ReadFile(said)
			return strings.TrimPrefix(strings.TrimSpace(string(data)), "present ")
		}},
	} {
		s, err := newDNSSolver(tt.setting, tt.key, 0)
		if err != nil {
			t.Fatal(err)
		}
		withoutResolvers(s)
		if err := s.Present(t.Context(), challenge); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := tt.during(); got != want {
			t.Errorf("%s: the record is %q, want %q", name, got, want)
		}
		interrupted, cancel := context.WithCancel(t.Context())
		cancel()
		if err := s.CleanUp(interrupted, challenge); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	if left := z.records(); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if data, _ := os.ReadFile(said); !strings.Contains(string(data), "cleanup "+want) {
		t.Errorf("the command was called with %s", data)
	}
}

func TestUpdatesIgnoreAWildcardCNAMEWhoseTargetTheyCannotChange(t *testing.T) {
	t.Parallel()
	z := &zone{aliases: map[string]string{
		"*.example.com.":                    "lb.example.net.",
		"_acme-challenge.example.com.":      "lb.example.net.",
		"*.shop.example.com.":               "lb.example.net.",
		"_acme-challenge.shop.example.com.": "challenges.example.net.",
	}}
	key := write(t, "tsig.key", `key "acme.example.com" { algorithm hmac-sha256; secret "`+secret+`"; };`, 0o600)
	s, err := newDNSSolver(UpdateDNS+serveZone(t, z), key, 0)
	if err != nil {
		t.Fatal(err)
	}
	withoutResolvers(s)
	c := acme.Challenge{Type: acme.ChallengeTypeDNS01, KeyAuthorization: "token.key", Identifier: acme.Identifier{Type: "dns", Value: "example.com"}}
	err = s.Present(t.Context(), c)
	if want := "_acme-challenge.example.com. " + c.DNS01KeyAuthorization(); err != nil || !slices.Equal(z.records(), []string{want}) {
		t.Errorf("got the records %q, want %q: %v", z.records(), want, err)
	}
	if err := s.CleanUp(t.Context(), c); err != nil || len(z.records()) > 0 {
		t.Errorf("%v is left: %v", z.records(), err)
	}
	c.Identifier.Value = "shop.example.com"
	if err := s.Present(t.Context(), c); err == nil {
		t.Error("a name with a CNAME record of its own got a TXT record")
	}
}

func TestRecordsAreMadeWhereACNAMELeads(t *testing.T) {
	t.Parallel()
	z := &zone{aliases: map[string]string{"_acme-challenge.own.example.com.": "a.example.com.", "a.example.com.": "B.example.com.", "_acme-challenge.loop.example.com.": "_acme-challenge.loop.example.com."}}
	key := write(t, "tsig.key", `key "acme.example.com" { algorithm hmac-sha256; secret "`+secret+`"; };`, 0o600)
	update, err := newDNSSolver(UpdateDNS+serveZone(t, z), key, 0)
	if err != nil {
		t.Fatal(err)
	}
	said := filepath.Join(t.TempDir(), "said")
	command, err := newDNSSolver(ExecDNS+write(t, "hook", "#!/bin/sh\necho $1 $2 $MESHGW_DNS_RECORD >> '"+said+"'\n", 0o700), "", 0)
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := func(_ context.Context, name string) (string, error) { // the resolvers of the system
		return map[string]string{"_acme-challenge.shop.example.net.": "c.example.com."}[name], nil
	}
	update.records.(*dnsUpdate).alias, command.records.(*dnsCommand).alias = elsewhere, elsewhere
	for name, want := range map[string]string{"own.example.com": "b.example.com.", "shop.example.net": "c.example.com.", "loop.example.com": "", "other.example.net": ""} {
		challenge := acme.Challenge{Type: acme.ChallengeTypeDNS01, KeyAuthorization: "token.key", Identifier: acme.Identifier{Type: "dns", Value: name}}
		err := update.Present(t.Context(), challenge)
		if want == "" {
			if err == nil {
				t.Errorf("%s: no error", name)
			}
			continue
		}
		if made := strings.Join(z.records(), "\n"); err != nil || made != want+" "+challenge.DNS01KeyAuthorization() {
			t.Errorf("%s: the record is %q: %v", name, made, err)
		}
		if err := update.CleanUp(t.Context(), challenge); err != nil || len(z.records()) > 0 {
			t.Errorf("%s: %v is left: %v", name, z.records(), err)
		}
	}
	shop := acme.Challenge{Type: acme.ChallengeTypeDNS01, KeyAuthorization: "token.key", Identifier: acme.Identifier{Type: "dns", Value: "shop.example.net"}}
	if err := errors.Join(command.Present(t.Context(), shop), command.CleanUp(t.Context(), shop)); err != nil {
		t.Fatal(err)
	}
	const want = "present _acme-challenge.shop.example.net. c.example.com.\ncleanup _acme-challenge.shop.example.net. c.example.com.\n"
	if data, err := os.ReadFile(said); err != nil || string(data) != want {
		t.Errorf("the command got %q: %v", data, err)
	}
}

func TestACNAMEIsFoundThoughNothingIsThereYet(t *testing.T) {
	t.Parallel()
	serve := func(answer func(m *dns.Msg)) string {
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := &dns.Server{PacketConn: c, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, asked *dns.Msg) {
			m := new(dns.Msg).SetReply(asked)
			answer(m)
			_ = w.WriteMsg(m)
		})}
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.ActivateAndServe() })
		t.Cleanup(func() {
			_ = c.Close()
			serving.Wait()
		})
		return c.LocalAddr().String()
	}
	failing := serve(func(m *dns.Msg) { m.Rcode = dns.RcodeServerFailure })
	working := serve(func(m *dns.Msg) {
		m.Rcode = dns.RcodeNameError // of the name to which the CNAME leads
		m.Answer = []dns.RR{&dns.CNAME{Hdr: dns.RR_Header{Name: "_acme-challenge.shop.example.", Rrtype: dns.TypeCNAME, Class: dns.ClassINET}, Target: "a.example."}}
	})
	for name, want := range map[string]string{"_acme-challenge.shop.example.": "a.example.", "a.example.": ""} {
		if got, err := aliasAt(t.Context(), []string{failing, working}, name); err != nil || got != want {
			t.Errorf("%s leads to %q: %v", name, got, err)
		}
	}
	if _, err := aliasAt(t.Context(), []string{failing}, "a.example."); err == nil {
		t.Error("a resolver that fails is believed")
	}
}

func TestFailedUpdatesSayWhy(t *testing.T) {
	t.Parallel()
	challenge := acme.Challenge{Identifier: acme.Identifier{Value: "shop.example.com"}}
	for setting, want := range map[string]string{
		ExecDNS + write(t, "hook", "#!/bin/sh\necho no such zone; exit 3\n", 0o700): "no such zone",
		UpdateDNS + serveZone(t, new(zone)):                                         "NOTAUTH",
	} {
		s, err := newDNSSolver(setting, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		withoutResolvers(s)
		if err := s.Present(t.Context(), challenge); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", setting, err, want)
		}
	}
	if _, err := newDNSSolver(UpdateDNS+"127.0.0.1", write(t, "key", "secret", 0o600), 0); err == nil {
		t.Error("a file without a key is accepted")
	}
}

func TestATXTRecordThatCannotBeDeletedIsLogged(t *testing.T) {
	t.Parallel()
	s, err := newDNSSolver(ExecDNS+write(t, "hook", "#!/bin/sh\ntest $1 = present\n", 0o700), "", 0)
	if err != nil {
		t.Fatal(err)
	}
	withoutResolvers(s)
	var logged strings.Builder
	s.log = zerolog.New(&logged)
	challenge := challengeFor("shop.example", "key")
	if err := s.Present(t.Context(), challenge); err != nil {
		t.Fatal(err)
	}
	if s.CleanUp(t.Context(), challenge) == nil || !strings.Contains(logged.String(), "could not delete the TXT record") {
		t.Errorf("the failure is not reported; the log has %q", logged.String())
	}
}
