package sim

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

const prepaidRoutes = `
upstreams: [{name: model, endpoints: ["http://10.2.0.99:80"]}]
limits:
  - {name: calls, key: tenant, rate: 0/month, plan_rates: {basic: 0/month, team: 4/month, max: 6/month}, credits: true}
  - {name: tokens, key: tenant, rate: 0/month, cost: llm_tokens, credits: true}
defaults: {route: {auth: {api_key: {}}, plans: [pro, basic, team, max]}}
routes:
  - {name: api, limits: calls, respond: {status: 200}}
  - {name: model, match: {path: /model}, exempt_from: api, limits: tokens, upstream: model}`

// purchaseTime is how soon after a purchase every node must serve the tenant.
const purchaseTime = 5 * time.Second

// A wallet is the tenant acme, whose plan has a quota of zero.
type wallet struct {
	*world
	key  string
	next int // the node for the next request
}

func withWallet(t *testing.T, test func(*wallet)) {
	t.Helper()
	s := scenario{seed: 1, nodes: 3, regions: []string{"eu", "us"}, intactDisks: true, hasOwnRoutes: true}
	bubble(t, s, func(w *world) {
		w.setWallClocks(time.Date(2000, time.March, 9, 0, 0, 0, 0, time.UTC))
		w.applyEverywhere(prepaidRoutes)
		for _, m := range w.machines {
			m.seeds = w.machines
		}
		test(&wallet{world: w, key: w.machines[0].signUp("acme", 0)})
	})
}

func (w *wallet) setTotals(limit string, granted, withdrawn int64) {
	ctx, cancel := w.ask()
	defer cancel()
	totals := api.TenantCreditsRequest{Limit: limit, Granted: &granted, Withdrawn: &withdrawn}
	if _, err := w.machines[1].process.client.SetTenantCredits(ctx, "acme", totals, api.TenantOptions{}); err != nil {
		w.log.fail("set the totals: %v", err)
	}
	time.Sleep(purchaseTime)
}

func (w *wallet) put(change api.TenantRequest) {
	ctx, cancel := w.ask()
	defer cancel()
	if _, err := w.machines[0].process.client.PutTenant(ctx, "acme", change, api.TenantOptions{}); err != nil {
		w.log.fail("change the tenant: %v", err)
	}
}

// A verdict is a response as a client sees it.
type verdict struct {
	status     int
	body       string
	retryAfter string
}

// post sends a request that uses some tokens if it goes to the model.
func (w *wallet) post(m *machine, path string, tokens int) verdict {
	ctx, cancel := w.ask()
	defer cancel()
	url := "http://" + net.JoinHostPort(m.ip, httpPort) + path
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(modelRequest))
	if err != nil {
		return verdict{body: err.Error()}
	}
	r.Header.Set("X-Api-Key", w.key)
	r.Header.Set("X-Tokens", strconv.Itoa(tokens))
	response, err := m.process.transport.RoundTrip(r)
	if err != nil {
		return verdict{body: err.Error()}
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return verdict{response.StatusCode, string(body), response.Header.Get("Retry-After")}
}

// spend checks that the nodes serve some requests in turn. The limiter is exact at this pace.
func (w *wallet) spend(path string, requests, tokens int) {
	for i := range requests {
		m := w.machines[w.next%len(w.machines)]
		w.next++
		if v := w.post(m, path, tokens); v.status != http.StatusOK {
			w.log.fail("%s answers request %d of %d with %+v", m.name, i+1, requests, v)
		}
		time.Sleep(3 * time.Second)
	}
}

// wantRejection checks that every node answers with a status and a text. Only a 429 has Retry-After.
func (w *wallet) wantRejection(path string, status int, text string) {
	time.Sleep(5 * time.Second)
	for _, m := range w.machines {
		v := w.post(m, path, 0)
		if v.status != status || !strings.Contains(v.body, text) || (v.retryAfter == "") != (status == http.StatusPaymentRequired) {
			w.log.fail("%s answers %+v, want %d with %q", m.name, v, status, text)
		}
	}
}

func (w *wallet) wantNoCredits() {
	w.wantRejection("/", http.StatusPaymentRequired, `"error":"no_credits"`)
}

func (w *wallet) wantBalance(limit string, balance, remaining int64) {
	time.Sleep(5 * time.Second)
	for _, m := range w.machines {
		usage, err := m.process.client.TenantUsage(w.t.Context(), "acme")
		got := "nothing"
		for _, q := range usage.Limits {
			if q.Name == limit && q.Credits.Totals != nil {
				got = fmt.Sprint(q.Credits.Totals.Balance, " and ", q.Remaining)
			}
		}
		if want := fmt.Sprint(balance, " and ", remaining); got != want {
			w.log.fail("%s has %s as the balance and what remains, and the error %v, want %s", m.name, got, err, want)
		}
	}
}

// rush sends requests to all nodes at once for some time, and returns how many were served. It fails at a 402 that
// comes before some requests were served.
func (w *wallet) rush(path string, tokens int, duration time.Duration, covered int64) int64 {
	var served atomic.Int64
	var clients sync.WaitGroup
	end := time.Now().Add(duration)
	for _, m := range w.machines {
		clients.Go(func() {
			for ; time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				switch v := w.post(m, path, tokens); {
				case v.status == http.StatusOK:
					served.Add(1)
				case v.status == http.StatusPaymentRequired && served.Load() < covered:
					w.log.fail("%s answers %+v after %d of %d requests", m.name, v, served.Load(), covered)
				}
			}
		})
	}
	clients.Wait()
	return served.Load()
}

func TestCreditsLastForMonthsAndAreServedSoonAfterAPurchase(t *testing.T) {
	withWallet(t, func(w *wallet) {
		w.wantNoCredits()
		w.setTotals("calls", 1, 0)
		w.spend("/", 1, 0)
		w.wantNoCredits()
		w.setTotals("calls", 10, 0)
		w.spend("/", 3, 0)
		w.wantBalance("calls", 6, 6)

		w.setWallClocks(time.Date(2000, time.March, 31, 23, 59, 0, 0, time.UTC))
		w.spend("/", 2, 0)
		time.Sleep(time.Minute)
		w.spend("/", 1, 0)
		w.setWallClocks(w.wallTime().AddDate(0, 3, 0)) // both months are closed
		time.Sleep(auditLag)
		w.renew(w.machines[1], false)
		w.renew(w.machines[2], true)
		time.Sleep(auditLag)
		w.spend("/", 3, 0)
		w.wantNoCredits()

		w.setTotals("calls", 12, 5)
		w.wantBalance("calls", -3, 0)
		w.wantNoCredits()
		w.setTotals("calls", 17, 5)
		w.spend("/", 2, 0)
		w.wantNoCredits()
	})
}

func TestAGreedyTenantGetsItsBalanceAndLittleMore(t *testing.T) {
	withWallet(t, func(w *wallet) {
		w.setTotals("calls", 200, 0)
		served := w.rush("/", 0, 15*time.Second, 200)
		if served < 200 || served > 220 {
			w.log.fail("%d requests were served for 200 credits", served)
		}
		w.wantBalance("calls", 200-served, 0)

		// The tenant keeps trying while it buys more, and changes to a plan with another key.
		var purchase sync.WaitGroup
		purchase.Go(func() { served += w.rush("/", 0, purchaseTime, 0) })
		w.setTotals("calls", 10_000, 0)
		purchase.Wait()
		for _, m := range w.machines {
			if v := w.post(m, "/", 0); v.status != http.StatusOK {
				w.log.fail("after the purchase, %s answers %+v", m.name, v)
			}
			served++
		}
		purchase.Go(func() { served += w.rush("/", 0, 3*time.Second, 10_000) })
		time.Sleep(time.Second)
		w.put(api.TenantRequest{Plan: "basic"})
		purchase.Wait()
		w.wantBalance("calls", 10_000-served, 10_000-served)
	})
}

func TestCreditsComeAfterAnOwnQuotaAndExtraCalls(t *testing.T) {
	withWallet(t, func(w *wallet) {
		const usedUp = `"error":"quota_exceeded"`
		change := func(r api.TenantRequest) {
			w.put(r)
			time.Sleep(10 * time.Second)
		}
		change(api.TenantRequest{Plan: "team", Quotas: &map[string]api.OwnQuota{"calls": {Quota: new(int64(3))}}})
		w.spend("/", 1, 0)
		change(api.TenantRequest{Plan: "max"})
		w.spend("/", 2, 0)
		change(api.TenantRequest{Plan: "team"})
		w.wantRejection("/", http.StatusTooManyRequests, usedUp)

		// The earlier row now takes the quota from the later row, which was last used before the purchase.
		w.setTotals("calls", 3, 0)
		if _, err := w.machines[2].process.client.SetTenantExtra(w.t.Context(), "acme", "calls", 1); err != nil {
			w.log.fail("set extra calls: %v", err)
		}
		w.wantBalance("calls", 3, 4)
		w.spend("/", 2, 0)
		w.wantBalance("calls", 2, 2)
		change(api.TenantRequest{Plan: "basic"})
		w.spend("/", 2, 0)
		w.wantRejection("/", http.StatusTooManyRequests, usedUp)

		w.setTotals("calls", 3, 2)
		w.setWallClocks(w.wallTime().AddDate(0, 1, 0))
		w.wantBalance("calls", -2, 3) // a debt never reduces a quota
		w.spend("/", 3, 0)
		w.wantRejection("/", http.StatusTooManyRequests, usedUp)
	})
}

func TestAReservationNeedsCreditsThatCoverIt(t *testing.T) {
	withWallet(t, func(w *wallet) {
		host := w.net.Host("10.2.0.99")
		defer host.Kill()
		l, err := host.ListenStream("10.2.0.99:80")
		if err != nil {
			w.t.Fatal(err)
		}
		model := func(response http.ResponseWriter, r *http.Request) {
			time.Sleep(500 * time.Millisecond)
			tokens, _ := strconv.Atoi(r.Header.Get("X-Tokens"))
			response.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(response, `{"usage":{"prompt_tokens":1,"completion_tokens":%d}}`, tokens-1)
		}
		server := &http.Server{Handler: http.HandlerFunc(model), ReadHeaderTimeout: time.Hour}
		defer server.Close()
		go func() { _ = server.Serve(l) }()
		wantBalanceOf := func(balance int) {
			text := fmt.Sprintf("must reserve %d, and the balance is %d.", neededTokens, balance)
			w.wantRejection("/model", http.StatusPaymentRequired, text)
		}

		w.wantRejection("/model", http.StatusPaymentRequired, "No credits are left.")
		w.setTotals("tokens", neededTokens-1, 0)
		wantBalanceOf(neededTokens - 1)
		w.setTotals("tokens", neededTokens, 0)
		w.spend("/model", 1, 5)
		wantBalanceOf(neededTokens - 5)

		// Open requests hold more than they will use, which must neither overspend nor look like an empty balance.
		w.setTotals("tokens", 10_505, 0)
		if served := w.rush("/model", 1000, 20*time.Second, 10); served != 10 {
			w.log.fail("%d requests of 1000 tokens were served for 10,500 credits", served)
		}
		wantBalanceOf(500)

		w.setTotals("tokens", 12_005, 0)
		w.spend("/model", 1, 5000) // far above its reservation
		w.wantBalance("tokens", -3000, 0)
		w.setTotals("tokens", 16_000, 0)
		wantBalanceOf(995)
		w.setTotals("tokens", 17_010, 0)
		w.spend("/model", 2, 1000)
		wantBalanceOf(5)
	})
}
