package certificates

import (
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/pki"
)

const day = 24 * time.Hour

func TestGoodNamesGetCertificatesAmongBadNamesAndBadNodes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(9) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			ca := startValidatingCA(t, 90*day, nil, "a", "b", "c")
			bound := time.Minute
			for _, node := range ca.members[1 : 1+seed%3] {
				ca.lines.Store(node, []string{lineRefused, lineSilent, linePage}[r.IntN(3)])
				bound = 3 * time.Minute
			}
			var good []string
			for i := range 40 {
				kind := []string{passes, fails, lingers, blocks, stalls}[r.IntN(5)]
				if i == 39 {
					kind = passes
				}
				name := fmt.Sprintf("%s.customer%d.example", kind, i)
				if kind == passes {
					good = append(good, name)
				}
				ca.running[ca.members[r.IntN(3)]].request(name)
			}
			time.Sleep(bound)
			for _, name := range good {
				if orders := len(ca.challengesOf(name)); ca.running["a"].Certificate(name) == nil || orders != 1 {
					t.Errorf("seed %d: after %v and %d orders, %s has %+v", seed, bound, orders, name, ca.running["a"].store.Demand(time.Now(), name))
				}
			}
		})
	}
}

func TestAPendingAuthorizationWithAnErrorEndsWithTheCAsReason(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const broken, half = "lingering.example", "good.example"
		ca := startValidatingCA(t, 90*day, nil, "a")
		ca.outcomes.Store(half+" "+acme.ChallengeTypeHTTP01, lingers)
		ca.mustGet("a", half)
		ca.handshake("a", broken)
		time.Sleep(5 * time.Second)
		if got, err := ca.running["a"].NameStatus(broken); err != nil || got.State != api.NameFailed || !strings.Contains(got.Problem, "no route to host") {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

func TestFailedNamesStayBehindOtherNamesAfterAReload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca := startValidatingCA(t, 90*day, nil, "a")
		a := ca.running["a"]
		var hosts []string
		for i := range 20 {
			hosts = append(hosts, fmt.Sprintf("invalid.n%d.example", i))
		}
		a.setRoutes([]*routetable.CompiledRoute{{Spec: &routetable.Route{TLS: "auto", Hosts: hosts}}})
		time.Sleep(time.Minute)
		const late = "zzz.example"
		ca.outcomes.Store(late, passes)
		a.setRoutes([]*routetable.CompiledRoute{{Spec: &routetable.Route{TLS: "auto", Hosts: append(hosts, late)}}})
		a.Retry()
		time.Sleep(1500 * time.Millisecond)
		if a.Certificate(late) == nil {
			t.Error("the new name waits for the failed names")
		}
	})
}

func TestAHandshakeFailsAtOnceIfTheOrderCannotBegin(t *testing.T) {
	t.Parallel()
	for cause, arrange := range map[string]func(*validatingCA){
		"the owner has failed": func(ca *validatingCA) { ca.stop("b") },
		"no node reaches the CA": func(ca *validatingCA) {
			for node, a := range ca.running {
				ca.lines.Store(node, lineRefused)
				a.reportUnreachable("refused")
				a.Wake()
			}
		},
		"the CA's limit is reached": func(ca *validatingCA) {
			limit := issuance.Failure{Problem: "too many", Refused: true, Limit: issuance.AccountLimit, Retry: time.Now().Add(time.Hour)}
			ca.running["a"].store.Fail(time.Now(), "a", "other.example", time.Now(), limit)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ca := startValidatingCA(t, 90*day, nil, "a", "b")
			name := "good.example"
			for i := 0; ca.running["a"].lastView().Owner(name) != "b"; i++ {
				name = fmt.Sprintf("good.n%d.example", i)
			}
			arrange(ca)
			time.Sleep(time.Second)
			began := time.Now()
			if ca.handshake("a", name) != nil || time.Since(began) > 100*time.Millisecond {
				t.Errorf("%s: the handshake has ended after %v", cause, time.Since(began))
			}
		})
	}
}

func TestOrdersResumeWithinAMinuteAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca := startValidatingCA(t, 90*day, nil, "a")
		a := ca.running["a"]
		ca.lines.Store("a", lineRefused)
		ca.handshake("a", "good.example")
		time.Sleep(6 * time.Minute) // the wait has just grown to five minutes
		if a.Status().Unreachable == "" {
			t.Error("the status does not report the outage")
		}
		ca.lines.Delete("a")
		time.Sleep(time.Minute)
		if a.Certificate("good.example") == nil || a.Status().Unreachable != "" {
			t.Errorf("got %+v", a.Status())
		}
	})
}

func TestARouteForACustomersDomainKeepsItsCertificateValid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const known, added, below, own = "good.known.example", "good.added.example", "good.wild.example", "good.own.example"
		ca := startValidatingCA(t, time.Hour, withDNS, "a")
		for _, name := range []string{known, added} {
			ca.outcomes.Store(name+" "+acme.ChallengeTypeDNS01, fails)
		}
		ca.outcomes.Store("*.wild.example", fails)
		ca.mustGet("a", known)
		ca.mustGet("a", below)
		ca.running["a"].setRoutes([]*routetable.CompiledRoute{
			{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://app.test/allowed?key=secret"}},
			{Spec: &routetable.Route{Hosts: []string{known, added, own, "*.wild.example"}}},
		})
		time.Sleep(2 * time.Hour)
		for name, want := range map[string]int{known: 0, below: 0, added: 1, own: len(ca.challengesOf(own))} {
			ca.mustGet("a", name)
			if got := strings.Count(strings.Join(ca.challengesOf(name), " "), acme.ChallengeTypeDNS01); got != want {
				t.Errorf("%s has used %v, want DNS-01 %d times", name, ca.challengesOf(name), want)
			}
		}
	})
}

func TestOnlyFaultsOfAllNamesAreReportedAndBeforeTheFirstExpiry(t *testing.T) {
	t.Parallel()
	var names []string
	for i := range 12 {
		names = append(names, fmt.Sprintf("good.n%d.example", i))
	}
	failing := func(names []string) func(*validatingCA) {
		return func(ca *validatingCA) {
			for _, name := range names {
				ca.outcomes.Store(name, fails)
			}
		}
	}
	for _, tt := range []struct {
		arrange func(*validatingCA)
		want    string
	}{
		{func(ca *validatingCA) { ca.status.Store(http.StatusNotFound) }, "renewals of certificates on demand were refused"},
		{func(ca *validatingCA) { ca.isClosed.Store(true) }, "refuses the ACME account"},
		{failing(names), "or have failed"},
		{failing(names[:3]), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			ca := startValidatingCA(t, time.Hour, nil, "a")
			for _, name := range names {
				ca.mustGet("a", name)
			}
			tt.arrange(ca)
			time.Sleep(42 * time.Minute)
			faults := ca.running["a"].Status().OnDemand.Faults()
			if got := strings.Join(faults, "\n"); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			ca.status.Store(http.StatusOK)
			ca.isClosed.Store(false)
			ca.outcomes.Clear()
			time.Sleep(15 * time.Minute)
			if got := ca.running["a"].Status().OnDemand; len(got.Faults()) > 0 || got.Valid != len(names) {
				t.Errorf("after the repair of %q: got %+v", tt.want, got)
			}
		})
	}
}

func TestARetryNeedsNoHandshakeAndNoWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const name = "invalid.example"
		ca := startValidatingCA(t, 90*day, nil, "a", "b")
		b := ca.running["b"]
		if _, err := b.NameStatus(name); err == nil {
			t.Error("an unknown name has a status")
		}
		for _, text := range []string{"bücher.example", "https://shop.example/", "shop.example:443"} {
			if _, err := b.RetryName(t.Context(), text); err == nil || !strings.Contains(err.Error(), "not a host name") {
				t.Errorf("%s: got %v", text, err)
			}
		}
		ca.handshake("a", name)
		ca.handshake("a", name)
		got, err := b.NameStatus("Invalid.example.")
		if wait := time.Until(got.NextAttempt); err != nil || !strings.Contains(got.Problem, "NXDOMAIN") || wait < 9*time.Minute {
			t.Errorf("got %+v, %v", got, err)
		}
		ca.outcomes.Store(name, passes)
		for _, name := range []string{name, "good.example"} {
			if _, err := b.RetryName(t.Context(), name); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			if got, err := b.NameStatus(name); err != nil || got.State != api.NameValid || got.Problem != "" {
				t.Errorf("got %+v, %v", got, err)
			}
		}
		ca.status.Store(http.StatusNotFound)
		if _, err := b.RetryName(t.Context(), "good.stranger.example"); err == nil {
			t.Error("a name that the application refuses is requested")
		}
	})
}

func TestImportedCertificatesAreServedAndLaterRenewed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca := startValidatingCA(t, 90*day, nil, "a", "b")
		a := ca.running["a"]
		offer := func(left time.Duration, names ...string) api.CertificateWithKey {
			id := pki.NewCA(t, "Old CA").Sign(&x509.Certificate{DNSNames: names, NotBefore: time.Now().Add(left - time.Hour), NotAfter: time.Now().Add(left)})
			return api.CertificateWithKey{Chain: string(id.CertPEM()), Key: string(id.KeyPEM())}
		}
		check := func(want []string, offered ...api.CertificateWithKey) {
			t.Helper()
			results, err := a.Import(offered)
			var got []string
			for _, r := range results {
				got = append(got, r.Name+" "+r.Result)
			}
			if !slices.Equal(got, want) || (err == nil) != (want != nil) {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		}
		both := offer(50*time.Minute, "good.a.example", "Good.B.example")
		check(nil, both, api.CertificateWithKey{Chain: both.Chain, Key: offer(time.Hour, "x.example").Key})
		check([]string{"*.c.example unused", "good.a.example imported", "good.b.example imported", "old.example invalid"},
			both, offer(-time.Minute, "old.example", "good.a.example"), offer(time.Hour, "*.c.example"))
		check([]string{"good.a.example kept"}, offer(40*time.Minute, "good.a.example"))
		time.Sleep(time.Second)
		if ca.running["b"].Certificate("good.b.example") == nil || ca.serial.Load() > 0 {
			t.Errorf("the other node lacks the certificate, or there were %d orders", ca.serial.Load())
		}
		time.Sleep(51 * time.Minute)
		ca.mustGet("b", "good.a.example")
		ca.mustGet("b", "good.b.example")
	})
}

func TestAnImportPrefersWhatClientsTrust(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const name = "good.a.example"
		ca := startValidatingCA(t, 90*day, nil, "a")
		a := ca.running["a"]
		offer := func(id *pki.Identity) api.CertificateWithKey {
			return api.CertificateWithKey{Chain: string(id.CertPEM()), Key: string(id.KeyPEM())}
		}
		template := func(life time.Duration, names ...string) *x509.Certificate {
			return &x509.Certificate{DNSNames: names, NotBefore: time.Now(), NotAfter: time.Now().Add(life)}
		}
		issuer := pki.NewCA(t, "Old CA")
		placeholder := offer(pki.SelfSigned(t, template(3650*day, name, "good.b.example")))
		leaf := offer(issuer.Sign(template(day, name)))
		full := api.CertificateWithKey{Chain: leaf.Chain + string(issuer.CertPEM()), Key: leaf.Key}
		for i, step := range []struct {
			offered []api.CertificateWithKey
			want    api.CertificateWithKey
		}{
			{[]api.CertificateWithKey{placeholder, leaf, placeholder}, leaf},
			{[]api.CertificateWithKey{placeholder}, leaf},
			{[]api.CertificateWithKey{full}, full},
			{[]api.CertificateWithKey{leaf}, full},
		} {
			_, err := a.Import(step.offered)
			if got, _ := a.store.Certificate(name); err != nil || got.Chain != step.want.Chain {
				t.Errorf("import %d leaves the wrong certificate: %v", i+1, err)
			}
		}
		time.Sleep(time.Minute)
		if got, ok := a.store.Certificate("good.b.example"); !ok || got.Chain == placeholder.Chain {
			t.Error("the self-signed certificate was not replaced within a minute")
		}
	})
}

func TestTheLimitOnFailedValidationsHidesNeitherTheCauseNorTheBackoff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const onDemand, listed = "invalid.customer.example", "invalid.own.example"
		ca := startValidatingCA(t, 90*day, withDNS, "a")
		ca.limitsFailures.Store(true)
		a := ca.running["a"]
		a.setRoutes([]*routetable.CompiledRoute{
			{Spec: &routetable.Route{TLS: "auto", TLSAsk: "http://app.test/allowed?key=secret"}},
			{Spec: &routetable.Route{Hosts: []string{listed}}},
		})
		for range 3 {
			if _, err := a.RetryName(t.Context(), onDemand); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		time.Sleep(20 * time.Minute)
		for _, name := range []string{onDemand, listed} {
			if got, err := a.NameStatus(name); err != nil || !strings.Contains(got.Problem, "NXDOMAIN") {
				t.Errorf("got %+v, %v, want the cause of the failure", got, err)
			}
		}
		time.Sleep(6 * time.Hour)
		for name, want := range map[string]int{onDemand: 5, listed: 12} {
			if got := len(ca.challengesOf(name)); got > want {
				t.Errorf("%s has had %d validations, want at most %d", name, got, want)
			}
		}
	})
}

func (a *Automatic) setRoutes(routes []*routetable.CompiledRoute) {
	a.setNames(newNames(a.selected, routes))
}
