package certificates

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/pki"
)

func TestAPassthroughHostGetsNoCertificateForItsPlainHTTPRoute(t *testing.T) {
	t.Parallel()
	rules := []*routetable.CompiledRoute{
		{TCP: true, Passthrough: true, Spec: &routetable.Route{Hosts: []string{"Mail.example", "*.db.example"}}},
		{TCP: true, Passthrough: true, Spec: &routetable.Route{Hosts: []string{"chat.example"}, Listeners: []string{"xmpp"}}},
		{Spec: &routetable.Route{Hosts: []string{"mail.example", "chat.example", "console.db.example"}}},
		{Spec: &routetable.Route{Hosts: []string{"eu.db.example"}, Listeners: []string{"http"}}},
	}
	want := []string{"chat.example", "console.db.example"}
	if got := newNames([]string{AllRoutes}, rules).wanted; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWhichNamesGetCertificates(t *testing.T) {
	t.Parallel()
	rules := []*routetable.CompiledRoute{
		{Spec: &routetable.Route{Hosts: []string{"Shop.example", "*.shop.example", "*", "192.0.2.1", "Localhost"}}},
		{Spec: &routetable.Route{Hosts: []string{"old.example"}, TLS: "off"}},
		{Spec: &routetable.Route{Hosts: []string{"new.example", "shop.example"}, TLS: "auto"}},
		{Spec: &routetable.Route{}},
	}
	for setting, want := range map[string][]string{
		"auto":                    {"*.shop.example", "new.example", "shop.example"},
		"routes":                  {"new.example", "shop.example"},
		"www.example":             {"www.example"},
		"routes old.example":      {"new.example", "old.example", "shop.example"},
		"auto routes WWW.example": {"*.shop.example", "new.example", "shop.example", "www.example"},
	} {
		if got := newNames(strings.Fields(setting), rules).wanted; !slices.Equal(got, want) {
			t.Errorf("--tls %s: got %v, want %v", setting, got, want)
		}
	}
}

// selfSigned returns the record of a certificate for name that signs itself.
func selfSigned(t *testing.T, name string) issuance.Certificate {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	id := pki.SelfSigned(t, &x509.Certificate{DNSNames: []string{name}, NotBefore: now, NotAfter: now.Add(90 * 24 * time.Hour)})
	c, err := certificateOf(&acme.Certificate{ChainPEM: id.CertPEM()}, id.Key)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRenewalIsAfterTwoThirdsOfTheLifeOrWhenTheAuthorityWants(t *testing.T) {
	t.Parallel()
	c := selfSigned(t, "shop.example")
	if after := c.Renew.Sub(c.From); after < 55*day || after > 60*day {
		t.Errorf("renewed after %v", after)
	}
	key, err := parseKey(c.Key)
	if err != nil {
		t.Fatal(err)
	}
	for wanted, want := range map[time.Duration]time.Duration{50 * day: 50 * day, 0: 30 * day, 95 * day: 72 * day} {
		info := &acme.RenewalInfo{SelectedTime: c.From.Add(wanted)}
		info.SuggestedWindow.Start, info.SuggestedWindow.End = info.SelectedTime.Add(-day), info.SelectedTime.Add(day)
		got, err := certificateOf(&acme.Certificate{ChainPEM: []byte(c.Chain), RenewalInfo: info}, key.(*ecdsa.PrivateKey))
		if err != nil {
			t.Fatal(err)
		}
		if after := got.Renew.Sub(got.From); after != want {
			t.Errorf("wanted after %v: renewed after %v, want %v", wanted, after, want)
		}
	}
}

func TestServing(t *testing.T) {
	t.Parallel()
	var s serving
	if s.find("", time.Now()) != nil || s.find("shop.example", time.Now()) != nil {
		t.Error("there is a certificate from nowhere")
	}
	shop, wild := selfSigned(t, "shop.example"), selfSigned(t, "*.wild.example")
	if err := errors.Join(s.publish("shop.example", shop, true), s.publish("*.wild.example", wild, true)); err != nil {
		t.Fatal(err)
	}
	if s.publish("bad.example", issuance.Certificate{Chain: "x"}, true) == nil {
		t.Error("a damaged certificate is served")
	}
	for asked, want := range map[string]string{
		"shop.example": "shop.example", "SHOP.example.": "shop.example", "a.wild.example": "*.wild.example",
		"a.b.wild.example": "", "wild.example": "", "bad.example": "", "": "*.wild.example",
	} {
		got := ""
		if c := s.find(asked, time.Now()); c != nil {
			got = c.Leaf.DNSNames[0]
		}
		if got != want {
			t.Errorf("%q gets %q, want %q", asked, got, want)
		}
	}
	before := s.find("shop.example", time.Now())
	if s.publish("shop.example", issuance.Certificate{Chain: "x"}, true) == nil || s.find("shop.example", time.Now()) != before {
		t.Error("a damaged certificate took the place of a good one")
	}
	_ = s.publish("*.wild.example", issuance.Certificate{}, false)
	if s.find("a.wild.example", time.Now()) != nil || s.find("", time.Now()) != before {
		t.Error("a certificate that is gone is still served")
	}
}

func TestClientsWithoutANameGetTheFirstAddress(t *testing.T) {
	t.Parallel()
	var s serving
	for _, name := range []string{"*.shop.example", "203.0.113.7", "a.example"} {
		if err := s.publish(name, selfSigned(t, name), true); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.find("", time.Now()).Leaf.DNSNames[0]; got != "203.0.113.7" {
		t.Errorf("got that of %s", got)
	}
}

func TestServerNamesOfChallenges(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]string{
		"Shop.example.":             "shop.example",
		"7.113.0.203.in-addr.arpa.": "203.0.113.7",
		"7.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa": "2001:db8::7",
		"7.in-addr.arpa": "7.in-addr.arpa",
		"7.ip6.arpa":     "7.ip6.arpa",
	} {
		if got := challengeName(sent); got != want {
			t.Errorf("%s verifies %s, want %s", sent, got, want)
		}
	}
}

func TestAWildcardReplacesAnExpiredCertificate(t *testing.T) {
	t.Parallel()
	var s serving
	for _, name := range []string{"shop.example", "*.example", "example"} {
		if err := s.publish(name, selfSigned(t, name), true); err != nil {
			t.Fatal(err)
		}
	}
	for after, want := range map[time.Duration]string{0: "shop.example", 91 * 24 * time.Hour: "*.example"} {
		if got := s.find("shop.example", time.Now().Add(after)).Leaf.DNSNames[0]; got != want {
			t.Errorf("after %v: got %s, want %s", after, got, want)
		}
	}
	if s.find("example", time.Now().Add(91*24*time.Hour)) == nil {
		t.Error("a name without another certificate has none")
	}
}

// fakeKeyring stands for the gossip keys. It makes files unreadable if it has a key.
type fakeKeyring struct{ key string }

func (k *fakeKeyring) PrimaryKey() string { return k.key }

func (k *fakeKeyring) Seal(data []byte) []byte {
	if k.key == "" {
		return data
	}
	return append([]byte(k.key+":"), flipped(data)...)
}

func (k *fakeKeyring) Unseal(file []byte) ([]byte, error) {
	sealed, ok := bytes.CutPrefix(file, []byte(k.key+":"))
	switch {
	case k.key == "":
		return file, nil
	case !ok:
		return nil, errors.New("another key")
	}
	return flipped(sealed), nil
}

func flipped(data []byte) []byte {
	data = bytes.Clone(data)
	for i := range data {
		data[i] ^= ' '
	}
	return data
}

// open returns an Automatic for shop.example whose authority is never asked.
func open(t *testing.T, dir string, keys *fakeKeyring) *Automatic {
	t.Helper()
	a, _ := openWithDir(t, dir, keys)
	return a
}

// openWithDir also returns the data directory, which has to be closed before a restart.
func openWithDir(t *testing.T, dir string, keys *fakeKeyring) (*Automatic, *datadir.Dir) {
	t.Helper()
	d, err := datadir.Open(dir, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	cfg := settings.Config{ACME: settings.ACME{Directory: "https://127.0.0.1:1/directory"}}
	cfg.Node.Name, cfg.Listen.Automatic = "a", []string{"*.example", "file.example", "shop.example"}
	files := func() []*x509.Certificate { return []*x509.Certificate{{DNSNames: []string{"File.example"}}} }
	a, err := New(&cfg, "test", time.Now, files, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	a.Open(d, keys)
	a.Connect(Mesh{})
	a.look(time.Now())
	return a, d
}

func TestChallengesAreAnsweredByAnyNode(t *testing.T) {
	t.Parallel()
	ordering, other := open(t, t.TempDir(), new(fakeKeyring)), open(t, t.TempDir(), new(fakeKeyring))
	asked := 0
	ask := func(to *Automatic) func(context.Context, string) string {
		return func(_ context.Context, question string) string {
			asked++
			answer, _ := to.ServeChallenge([]byte(question))
			return string(answer)
		}
	}
	ordering.Connect(Mesh{Ask: ask(other)})
	other.Connect(Mesh{Ask: ask(ordering)})
	shop := acme.Identifier{Type: "dns", Value: "shop.example"}
	byHTTP := acme.Challenge{Type: acme.ChallengeTypeHTTP01, Token: "token", KeyAuthorization: "token.key", Identifier: shop}
	byTLS := acme.Challenge{Type: acme.ChallengeTypeTLSALPN01, Token: "other", KeyAuthorization: "other.key", Identifier: shop}
	own := solver{ordering.challenges}
	if err := errors.Join(own.Present(t.Context(), byHTTP), own.Present(t.Context(), byTLS)); err != nil {
		t.Fatal(err)
	}
	for name, a := range map[string]*Automatic{"the ordering node": ordering, "another node": other} {
		if got := a.HTTPChallenge("shop.example", "token"); got != "token.key" {
			t.Errorf("%s answers %q", name, got)
		}
		if c := a.TLSChallenge(t.Context(), "Shop.example"); c == nil || c.Leaf.DNSNames[0] != "shop.example" {
			t.Errorf("%s has no certificate for the challenge", name)
		}
	}
	asked = 0
	if other.HTTPChallenge("shop.example", "../token") != "" || other.HTTPChallenge("else.example", "token") != "" || asked > 0 {
		t.Errorf("strangers made a node ask %d times", asked)
	}
	if err := errors.Join(own.CleanUp(t.Context(), byHTTP), own.CleanUp(t.Context(), byTLS)); err != nil {
		t.Fatal(err)
	}
	if other.HTTPChallenge("shop.example", "token") != "" {
		t.Error("the answer outlives the order")
	}
}

func TestCertificatesSurviveARestartWithTheSameGossipKey(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		before, rotated, after string // gossip keys
		want                   bool
	}{
		"no keyring":            {"", "", "", true},
		"the same key":          {"a", "a", "a", true},
		"a rotated key":         {"a", "b", "b", true},
		"a key that is unknown": {"a", "a", "b", false},
	} {
		dir, keys := t.TempDir(), &fakeKeyring{tt.before}
		first, firstDir := openWithDir(t, dir, keys)
		first.store.Succeed("a", "shop.example", selfSigned(t, "shop.example"))
		first.file.SaveOrRetry()
		keys.key = tt.rotated
		if err := first.Reseal(); err != nil {
			t.Fatal(err)
		}
		file, err := os.ReadFile(filepath.Join(dir, stateFile))
		if err != nil {
			t.Fatal(err)
		}
		if open := bytes.Contains(file, []byte("PRIVATE KEY")); open != (tt.rotated == "") {
			t.Errorf("%s: the key is readable: %v", name, open)
		}
		firstDir.Close()
		if second := open(t, dir, &fakeKeyring{tt.after}); (second.Certificate("shop.example") != nil) != tt.want {
			t.Errorf("%s: the certificate is there: %v", name, !tt.want)
		}
	}
}

func TestADamagedFileStopsNoNode(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(file string) error{
		"garbage":     func(file string) error { return os.WriteFile(file, []byte("\xff garbage"), 0o600) },
		"unreadable":  func(file string) error { return os.Mkdir(file, 0o700) },
		"another key": func(file string) error { return os.WriteFile(file, []byte("b:"), 0o600) },
	} {
		dir := t.TempDir()
		if err := damage(filepath.Join(dir, stateFile)); err != nil {
			t.Fatal(err)
		}
		a := open(t, dir, &fakeKeyring{"a"})
		if _, err := os.Stat(filepath.Join(dir, stateFile+".unrecovered.damaged")); err != nil {
			t.Errorf("%s: it is not set aside: %v", name, err)
		}
		if !a.file.SaveOrRetry() {
			t.Errorf("%s: nothing can be saved", name)
		}
	}
}

func TestADamagedCertificateIsOrderedAnew(t *testing.T) {
	t.Parallel()
	good := selfSigned(t, "shop.example")
	damaged := good
	damaged.Chain = strings.Replace(good.Chain, "M", "N", 1)
	for c, want := range map[issuance.Certificate]int{good: 0, damaged: 1} {
		dir := t.TempDir()
		first, firstDir := openWithDir(t, dir, new(fakeKeyring))
		first.store.Succeed("a", "shop.example", c)
		first.file.SaveOrRetry()
		firstDir.Close()
		second := open(t, dir, new(fakeKeyring))
		if due, _ := second.store.Plan(time.Now(), second.view, second.wanted()); len(due) != want {
			t.Errorf("due are %v, want %d", due, want)
		}
	}
}

func TestCertificatesAreSavedWhenAFullDiskHasRoomAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a := open(t, dir, new(fakeKeyring))
		blocked := filepath.Join(dir, stateFile) // a directory there makes writing fail
		if err := os.Mkdir(blocked, 0o700); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go a.file.Run(ctx)
		a.file.Touch()
		synctest.Wait()
		if err := os.Remove(blocked); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		if _, err := os.Stat(filepath.Join(dir, stateFile)); err != nil {
			t.Error(err)
		}
	})
}

func TestStatus(t *testing.T) {
	t.Parallel()
	a := open(t, t.TempDir(), new(fakeKeyring))
	got := a.Status()
	if got.Missing != 2 || got.Valid != 0 || !got.Local || len(got.Lacking) != 2 {
		t.Fatalf("got %+v", got)
	}
	if wild, shop := got.Lacking[0], got.Lacking[1]; wild.Problem == "" || shop.Problem != "" || shop.Node != "a" {
		t.Errorf("got %+v", got)
	}
	if due, _ := a.store.Plan(time.Now(), a.view, a.wanted()); !slices.Equal(due, []string{"shop.example"}) {
		t.Errorf("ordered are %v", due)
	}
}

func TestWhatALimitIsFor(t *testing.T) {
	t.Parallel()
	for detail, want := range map[string]issuance.Limit{
		`too many new orders (300) from this account in the last 3h0m0s, retry after 2026-03-01 12:00:00 UTC`:          issuance.AccountLimit,
		`too many new registrations (10) from this IP address in the last 3h0m0s, retry after 2026-03-01 12:00:00 UTC`: issuance.AccountLimit,
		`Service busy; retry later.`: issuance.AccountLimit,
		`too many new orders for ops@shop.example, see https://ca.shop.example/limits`:                                           issuance.AccountLimit,
		`too many certificates (50) already issued for "shop.example" in the last 168h0m0s, retry after 2026-03-01 12:00:00 UTC`: issuance.DomainLimit,
		`too many failed authorizations (5) for "www.shop.example" in the last 1h0m0s, retry after 2026-03-01 12:00:00 UTC`:      issuance.NameLimit,
		`too many certificates (5) already issued for this exact set of identifiers in the last 168h0m0s`:                        issuance.NameLimit,
	} {
		if got := limitOf(detail, "www.shop.example"); got != want {
			t.Errorf("%q is for the %s, want %s", detail, got, want)
		}
	}
	for name, network := range map[string]string{"203.0.113.7": "203.0.113.7/32", "2001:db8::7": "/64"} { // which is all that Boulder quotes
		detail := fmt.Sprintf("too many certificates (50) already issued for %q in the last 168h0m0s", network)
		if got := limitOf(detail, name); got != issuance.DomainLimit {
			t.Errorf("%q is for the %s", detail, got)
		}
	}
}

func TestFailuresAreSaidInWords(t *testing.T) {
	t.Parallel()
	until := time.Now().Add(time.Hour)
	limited := failureOf(fmt.Errorf("order: %w", acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "too many\x1b[2J"}), "shop.example", until)
	if limited.Limit != issuance.AccountLimit || !limited.Refused || !limited.Retry.Equal(until) || limited.Problem != `the CA's rate limit is reached (too many\x1b[2J)` {
		t.Errorf("got %+v", limited)
	}
	unpause := "https://portal.letsencrypt.example/sfe/v1/unpause?jwt=" + strings.Repeat("a", 500)
	paused := acme.Problem{Type: acme.ProblemTypeRateLimited, Status: 429, Detail: "Your account is temporarily prevented from requesting certificates for shop.example and possibly others. Please visit: " + unpause}
	if f := failureOf(paused, "shop.example", time.Time{}); f.Limit != issuance.NoLimit || !f.Refused || !strings.Contains(f.Problem, unpause) {
		t.Errorf("got %+v", f)
	}
	away := fmt.Errorf("ask: %w", &url.Error{Op: "Get", URL: "https://127.0.0.1:1/dir?key=secret", Err: errors.New("refused")})
	if f := failureOf(away, "shop.example", time.Time{}); f.Refused || f.Problem != `the certificate request failed: ask: Get "https://127.0.0.1:1/dir": refused` {
		t.Errorf("got %+v", f)
	}
	for _, tt := range []struct {
		resource any
		want     string
	}{{acme.Authorization{}, "another server answers"}, {nil, "the CA rejected the certificate request (deactivated)"}} {
		if f := failureOf(acme.Problem{Type: acme.ProblemTypeUnauthorized, Detail: "deactivated", Resource: tt.resource}, "shop.example", time.Time{}); !strings.HasPrefix(f.Problem, tt.want) {
			t.Errorf("got %q, want %q", f.Problem, tt.want)
		}
	}
	if f := failureOf(acme.Problem{Type: acme.ProblemTypeDNS, Detail: strings.Repeat("ä", 1000)}, "shop.example", time.Time{}); len(f.Problem) > maxProblem+3 {
		t.Errorf("%d bytes", len(f.Problem))
	}
}

func TestWhichHostsCanExpectACertificate(t *testing.T) {
	t.Parallel()
	a := open(t, t.TempDir(), new(fakeKeyring))
	a.setNames(newNames([]string{AllRoutes}, []*routetable.CompiledRoute{
		{Spec: &routetable.Route{Hosts: []string{"shop.example", "*.wild.example"}}},
		{Spec: &routetable.Route{Hosts: []string{"old.example"}, TLS: "off"}},
		{Spec: &routetable.Route{Hosts: []string{"*.customers.example"}, TLSAsk: "http://127.0.0.1:1/ask"}},
	}))
	for host, want := range map[string]bool{
		"shop.example":        true,
		"a.customers.example": true,
		"a.wild.example":      false, // the node has no DNS challenge
		"old.example":         false,
		"192.0.2.1":           false,
	} {
		if got := (&Coordinator{Automatic: a}).GetsCertificate(host); got != want {
			t.Errorf("%s: got %t, want %t", host, got, want)
		}
		if got := (&Coordinator{Automatic: a}).OrdersAtHandshake(host); got != (host == "a.customers.example") {
			t.Errorf("%s: OrdersAtHandshake is %t", host, got)
		}
	}
	if new(Coordinator).GetsCertificate("shop.example") {
		t.Error("a node without --tls expects a certificate")
	}
}
