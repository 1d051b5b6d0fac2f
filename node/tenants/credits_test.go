package tenants_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// newCreditSeller returns a replica whose limit calls has credits.
func newCreditSeller(t *testing.T) *replica {
	t.Helper()
	r := newReplica(t)
	r.setRoutes(`
limits:
  - {name: calls, key: tenant, rate: 0/month, credits: true}
  - {name: plain, key: tenant, rate: 9/month}
routes: [{name: api, plans: [free], auth: {api_key: {}}, limits: [calls, plain], respond: {status: 200}}]`)
	return r
}

func (r *replica) setCredits(ask api.TenantCreditsRequest) api.TenantCreditsChange {
	r.t.Helper()
	ask.Limit = "calls"
	result, err := r.SetCredits(r.t.Context(), "acme", ask, asApplication)
	r.must(err)
	return result
}

func (r *replica) grant(total int64) api.TenantCreditsChange {
	r.t.Helper()
	return r.setCredits(api.TenantCreditsRequest{Granted: &total})
}

// draw stands in for requests of acme, which statements count under its present ID.
func (r *replica) draw(amount int64) { r.drawn[r.Find("acme").StoredID] += amount }

// wantCredits checks the credits of acme in an export.
func (r *replica) wantCredits(granted, withdrawn, drawn int64) {
	r.t.Helper()
	want := api.CreditsRecord{Granted: granted, Withdrawn: withdrawn, Drawn: drawn}
	if got := r.export()[0].Tenants[0].Credits["calls"]; got != want {
		r.t.Errorf("got the credits %+v, want %+v", got, want)
	}
}

func acmeWithCredits(limit string, c api.CreditsRecord) api.TenantBatch {
	record := api.TenantRecord{Name: "acme", Plan: "free", Credits: map[string]api.CreditsRecord{limit: c}}
	return api.TenantBatch{Tenants: []api.TenantRecord{record}}
}

func TestTheLargestTotalWinsInAnyOrderAtAnyNode(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		rng := rand.New(rand.NewPCG(seed, 0))
		nodes := []*replica{newCreditSeller(t), newCreditSeller(t), newCreditSeller(t)}
		nodes[0].put("acme", "free")
		nodes[1].put("acme", "free") // a second ID
		exchange(nodes[0], nodes[2])
		var granted, withdrawn int64
		for range 30 {
			n := nodes[rng.IntN(len(nodes))]
			n.now = start.Add(time.Duration(rng.IntN(7200)) * time.Second) // clocks do not matter
			switch amount := rng.Int64N(50); rng.IntN(5) {
			case 0:
				exchange(n, nodes[rng.IntN(len(nodes))])
			case 1:
				n.must(n.File.Flush())
				n.crash()
			case 2:
				n.setCredits(api.TenantCreditsRequest{Withdrawn: &amount})
				withdrawn = max(withdrawn, amount)
			case 3:
				n.load(acmeWithCredits("calls", api.CreditsRecord{Granted: amount, Drawn: 7}))
				granted = max(granted, amount)
			default:
				n.grant(amount)
				granted = max(granted, amount)
			}
		}
		for _, n := range nodes {
			n.now = start.Add(3 * time.Hour)
		}
		for i := range 2 * len(nodes) {
			exchange(nodes[i%len(nodes)], nodes[(i+1)%len(nodes)])
		}
		for _, n := range nodes {
			n.wantCredits(granted, withdrawn, 0)
		}
	}
}

func TestOnlyReplaceLowersATotal(t *testing.T) {
	t.Parallel()
	a, b := newCreditSeller(t), newCreditSeller(t)
	a.put("acme", "free")
	for total := range int64(20) {
		a.grant(total * 1000)
	}
	a.draw(30)
	exchange(a, b)
	lower := a.grant(1900)
	wantWarningWith(t, lower.Warnings, "granted stays at 19000")
	if want := (api.TenantCredits{Granted: 19000, Drawn: 30, Balance: 18970}); lower.Credits != want {
		t.Errorf("got %+v, want %+v", lower.Credits, want)
	}
	if entries := a.entriesOf("m/"); len(entries) != 1 {
		t.Errorf("got the entries %q for one total", entries)
	}

	a.setCredits(api.TenantCreditsRequest{Granted: new(int64(1900)), Replace: true})
	exchange(a, b)
	b.wantCredits(1900, 0, 0)
	b.grant(2500) // a purchase that the next correction does not know
	debt := a.setCredits(api.TenantCreditsRequest{Granted: new(int64(0)), Replace: true})
	if debt.Credits.Balance != -30 {
		t.Errorf("got %+v, want a debt of 30", debt.Credits)
	}
	a.wantCredits(0, 0, 30)
	exchange(a, b)
	a.wantCredits(2500, 0, 30)
}

func TestARepeatedTotalStillReachesTheNodesThatItWaitsFor(t *testing.T) {
	t.Parallel()
	a, b := newCreditSeller(t), newCreditSeller(t)
	a.put("acme", "free")
	a.grant(500)
	a.peers = map[string]*replica{"eu-2": b}
	ask := api.TenantCreditsRequest{Limit: "calls", Granted: new(int64(500))}
	_, err := a.SetCredits(t.Context(), "acme", ask, api.TenantOptions{Wait: "all"})
	a.must(err)
	b.wantCredits(500, 0, 0)
}

func TestInvalidCreditsChangeNothing(t *testing.T) {
	t.Parallel()
	r := newCreditSeller(t)
	r.put("acme", "free")
	one := new(int64(1))
	for want, ask := range map[string]api.TenantCreditsRequest{
		"granted, withdrawn or both":    {Limit: "calls", Replace: true},
		"granted: expected a whole":     {Limit: "calls", Granted: new(int64(-1))},
		"withdrawn: expected a whole":   {Limit: "calls", Granted: one, Withdrawn: new(int64(api.MaxCredits + 1))},
		"limit: expected the name":      {Granted: one},
		`no limit "plain" with credits`: {Limit: "plain", Granted: one},
	} {
		_, err := r.SetCredits(t.Context(), "acme", ask, asApplication)
		wantProblem(t, err, http.StatusUnprocessableEntity, want)
	}
	valid := api.TenantCreditsRequest{Limit: "calls", Granted: one}
	_, err := r.SetCredits(t.Context(), "globex", valid, asApplication)
	wantProblem(t, err, http.StatusNotFound, "no stored tenant")

	importing := func(batch api.TenantBatch) error {
		_, err := r.ImportTenants(t.Context(), batch, asApplication)
		return err
	}
	negative := acmeWithCredits("calls", api.CreditsRecord{Granted: 5, Drawn: -1})
	wantProblem(t, importing(negative), http.StatusUnprocessableEntity, "tenant acme: credits: expected amounts")
	unnamed := acmeWithCredits("a/b", api.CreditsRecord{Granted: 5})
	wantProblem(t, importing(unnamed), http.StatusUnprocessableEntity, "the name of a limit")
	many := acmeWithCredits("calls", api.CreditsRecord{Granted: 5})
	for i := range 16 {
		many.Tenants[0].Credits[fmt.Sprint("old-", i)] = api.CreditsRecord{Granted: 5}
	}
	wantProblem(t, importing(many), http.StatusConflict, "at most 16 limits")

	r.tooOld = api.NewProblem(http.StatusConflict, "upgrade")
	_, err = r.SetCredits(t.Context(), "acme", valid, asApplication)
	wantProblem(t, err, http.StatusConflict, "upgrade")
	wantProblem(t, importing(acmeWithCredits("calls", api.CreditsRecord{Granted: 5})), http.StatusConflict, "upgrade")
	if entries := r.entriesOf("m/"); len(entries) > 0 {
		t.Errorf("got the entries %q", entries)
	}
}

func TestABalanceSurvivesRepeatedImportsAndMovesBetweenMeshes(t *testing.T) {
	t.Parallel()
	first := newCreditSeller(t)
	first.put("acme", "free")
	first.setCredits(api.TenantCreditsRequest{Granted: new(int64(1000)), Withdrawn: new(int64(100))})
	first.draw(300)
	old := first.export()
	wantEffectKinds(t, first.load(old...))
	first.wantCredits(1000, 100, 300)
	first.grant(2000)
	first.draw(50)
	wantEffectKinds(t, first.load(old...), api.ImportCreditsKept)
	first.wantCredits(2000, 100, 350)

	second := newCreditSeller(t)
	second.load(first.export()...)
	second.draw(5)
	wantEffectKinds(t, second.load(first.export()...))
	second.crash()
	second.wantCredits(2000, 100, 355)

	third := newCreditSeller(t)
	third.load(second.export()...)
	third.wantCredits(2000, 100, 355)
}

func TestAnImportAtANodeThatLacksTheTenantDrawsNothingTwice(t *testing.T) {
	t.Parallel()
	home, apart, other := newCreditSeller(t), newCreditSeller(t), newCreditSeller(t)
	home.put("acme", "free")
	home.grant(1000)
	home.draw(300)
	export := home.export()
	apart.now = start.Add(time.Second)
	apart.load(export...)
	other.now = start.Add(2 * time.Second)
	other.load(export...)

	exchange(apart, other)
	apart.wantCredits(1000, 0, 300)
	exchange(home, apart)
	home.wantCredits(1000, 0, 300)
}

func TestAnImportReportsTheDrawsThatAStoredTenantDoesNotGet(t *testing.T) {
	t.Parallel()
	r := newCreditSeller(t)
	r.put("acme", "free")
	batch := acmeWithCredits("calls", api.CreditsRecord{Granted: 1000, Drawn: 300})
	dryRun, err := r.ImportTenants(t.Context(), batch, api.TenantOptions{DryRun: true})
	r.must(err)
	wantEffectKinds(t, dryRun, api.ImportCreditsRaised, api.ImportDrawnKept)
	r.wantCredits(0, 0, 0)
	wantEffectKinds(t, r.load(batch), api.ImportCreditsRaised, api.ImportDrawnKept)
	r.wantCredits(1000, 0, 0)

	renamed := r.load(acmeWithCredits("former", api.CreditsRecord{Granted: 5}))
	wantWarningWith(t, renamed.Warnings, "no limit former with credits")
}

func TestCreditsEndWithTheirTenantUnlessItIsRestored(t *testing.T) {
	t.Parallel()
	r, late := newCreditSeller(t), newCreditSeller(t)
	r.put("acme", "free")
	r.createKey("acme", "ci")
	r.grant(1000)
	r.draw(300)
	export := r.export()
	exchange(r, late)
	r.now = start.Add(time.Hour)
	r.remove("acme")
	if entries := r.entriesOf("m/"); len(entries) > 0 {
		t.Errorf("got the entries %q after the removal", entries)
	}

	r.now = start.Add(2 * time.Hour)
	r.put("acme", "free")
	late.grant(5000)
	exchange(r, late)
	wantEffectKinds(t, r.load(export...), api.ImportTenantSkipped)
	r.wantCredits(0, 0, 0)

	r.remove("acme")
	r.now = start.Add(3 * time.Hour)
	for range 2 {
		_, err := r.ImportTenants(t.Context(), export[0], api.TenantOptions{Restore: true})
		r.must(err)
		r.wantCredits(1000, 0, 300)
	}
}

func TestANodeThatLacksDrawsExportsNoCredits(t *testing.T) {
	t.Parallel()
	r := newCreditSeller(t)
	r.put("acme", "free")
	r.drawsGap = "a file is damaged"
	r.export()
	wantWarningWith(t, r.grant(10).Warnings, "a file is damaged")
	_, err := r.ExportTenants("")
	wantProblem(t, err, http.StatusConflict, "a file is damaged")
}
