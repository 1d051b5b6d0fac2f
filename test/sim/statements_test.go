package sim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota/billing"
)

// Sellers edit tenants and limits for five months, also on both sides of a partition, while nodes are killed and
// replaced. No two requests have the same tenant, limit, period and plan, so each must be alone in its row.
//
//test:seeds
func TestEachRequestIsInOneRowThatNoEditChanges(t *testing.T) {
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, customerScenario(seed, r), func(w *world) {
			b := newBusiness(w, r)
			faults := []func(){b.partition, b.kill, b.replace, b.tryCanary}
			for round := 0; round < 8 && !w.failed(); round++ {
				b.work()
				faults[round%len(faults)]()
				time.Sleep(auditLag)
				b.checkStatements()
				w.setWallClocks(w.wallTime().AddDate(0, 0, 9+r.IntN(9)))
				time.Sleep(2 * time.Second)
			}
			if len(b.served) < 30 || len(b.ended) < 10 {
				w.log.fail("only %d requests were served, and %d periods have ended", len(b.served), len(b.ended))
			}
		})
	}
}

const businessTenants = 8

// A business has the requests that were served, and the statements that must not change any more.
type business struct {
	*world
	r      *rand.Rand
	first  billing.Month
	served map[sale]int64 // each with the quota that it was admitted under
	ended  map[statementName][]api.TenantUsageRow
	keys   map[string][]string // all keys that each tenant has had

	limit string // the name in the latest route file
}

// A sale identifies a request.
type sale struct {
	statementName
	plan string
}

type statementName struct {
	tenant, limit string
	until         int64
}

func newBusiness(w *world, r *rand.Rand) *business {
	b := &business{
		world: w, r: r, limit: "calls",
		served: map[sale]int64{}, ended: map[statementName][]api.TenantUsageRow{}, keys: map[string][]string{},
	}
	w.setWallClocks(time.Date(2000, time.Month(1+r.IntN(12)), 3, 12, 0, 0, 0, time.UTC))
	b.first = billing.MonthAt(w.wallTime())
	w.applyEverywhere(b.routes())
	for _, m := range w.machines {
		m.seeds = w.machines
	}
	for i := range businessTenants {
		b.signUp(w.machines[0], fmt.Sprint("t", i))
	}
	time.Sleep(5 * time.Second)
	return b
}

// routes returns a route file with new quotas, in which the plan max may have lost its rate.
func (b *business) routes() string {
	const file = `
limits: [{name: %[1]s, key: tenant, rate: %d/month, plan_rates: {pro: %d/month%s}}]
routes: [{name: api, auth: {api_key: {}}, plans: [pro, max], limits: %[1]s, respond: {status: 200}}]`
	return fmt.Sprintf(file, b.limit, 100+b.r.IntN(100), 100+b.r.IntN(100), []string{"", ", max: 500/month"}[b.r.IntN(2)])
}

// signUp imports a tenant with a new key, unless the node has the tenant.
func (b *business) signUp(m *machine, tenant string) {
	key := fmt.Sprint("key-", b.r.Uint64())
	ask := api.TenantSignUp{Plan: "pro", BillingDay: new(1 + b.r.IntN(billing.LastDay))}
	ask.Key = api.TenantKeyRequest{Name: key, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(key)))}
	ctx, cancel := b.ask()
	defer cancel()
	if _, err := m.process.client.CreateTenant(ctx, tenant, ask, api.TenantOptions{}); err == nil {
		b.keys[tenant] = append(b.keys[tenant], key)
	}
}

// work alternates between requests and edits, at any nodes.
func (b *business) work() {
	for range 2 {
		for i := range businessTenants {
			b.send(b.oneUp(b.r), fmt.Sprint("t", i))
		}
		for range 4 {
			b.edit(b.oneUp(b.r), fmt.Sprint("t", b.r.IntN(businessTenants)))
		}
		time.Sleep(auditLag) // the edits reach the nodes that they can reach
	}
}

// edit makes a change. It may fail because the node does not know the tenant or the limit.
func (b *business) edit(m *machine, tenant string) {
	ctx, cancel := b.ask()
	defer cancel()
	client := m.process.client
	put := func(r api.TenantRequest) error {
		r.IfExists = true
		return failureOf(client.PutTenant(ctx, tenant, r, api.TenantOptions{}))
	}
	own := map[string]api.OwnQuota{b.limit: {Quota: new(50 + b.r.Int64N(500))}}
	edits := []func() error{
		func() error { return put(api.TenantRequest{Plan: []string{"pro", "max"}[b.r.IntN(2)]}) },
		func() error { return put(api.TenantRequest{BillingDay: new(1 + b.r.IntN(billing.LastDay))}) },
		func() error { return put(api.TenantRequest{Quotas: &own}) },
		func() error { return failureOf(client.SetTenantExtra(ctx, tenant, b.limit, b.r.Int64N(50))) },
		func() error {
			return failureOf(client.ResetTenantQuota(ctx, tenant, api.TenantQuotaReset{Limit: b.limit}))
		},
		func() error { return failureOf(client.RemoveTenant(ctx, tenant, api.TenantOptions{})) },
		func() error { return b.deploy(ctx, client) },
	}
	i := b.r.IntN(len(edits))
	b.log.logf("edit %d of %s at %s: %v", i, tenant, m.name, edits[i]())
	b.signUp(m, tenant)
}

func failureOf[T any](_ T, err error) error { return err }

func (b *business) deploy(ctx context.Context, client *api.Client) error {
	b.limit = []string{"calls", "calls", "requests"}[b.r.IntN(3)]
	return failureOf(client.Apply(ctx, []byte(b.routes()), api.ApplyOptions{Now: true}))
}

// send sends a request, unless it could not be told from an earlier one. The node says beforehand what its terms are.
func (b *business) send(m *machine, tenant string) {
	ctx, cancel := b.ask()
	defer cancel()
	usage, err := m.process.client.TenantUsage(ctx, tenant)
	if err != nil || len(usage.Limits) != 1 {
		return
	}
	q := usage.Limits[0]
	s := sale{statementName{tenant, q.Name, q.Resets.Unix()}, usage.Plan}
	if _, isTaken := b.served[s]; isTaken {
		return
	}
	if slices.ContainsFunc(b.keys[tenant], func(key string) bool { return m.statusFor("/", key) == http.StatusOK }) {
		b.served[s] = q.Limit - q.Extra
	}
}

// partition ends with a sign-up that is repeated on both sides.
func (b *business) partition() {
	b.split(b.r)
	time.Sleep(15 * time.Second)
	b.work()
	tenant := fmt.Sprint("twice-", len(b.keys))
	for _, m := range b.machines {
		b.signUp(m, tenant)
		b.send(m, tenant)
		time.Sleep(2 * time.Second)
	}
	b.heal(b.r)
	b.within(3*time.Minute, "all see all", b.allSeeAll)
	time.Sleep(auditLag)
}

func (b *business) kill() {
	m := b.oneUp(b.r)
	m.crash()
	m.start()
	b.within(time.Minute, m.name+" is ready", m.isReady)
}

// replace stops a node right after its requests, and gives it an empty disk.
func (b *business) replace() {
	m := b.machines[1+b.r.IntN(len(b.machines)-1)]
	for i := range businessTenants {
		b.send(m, fmt.Sprint("t", i))
	}
	b.renew(m, true)
}

// tryCanary serves requests during a trial of other quotas, and promotes it.
func (b *business) tryCanary() {
	client := b.machines[0].process.client
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	if _, err := client.Apply(ctx, []byte(b.routes()), api.ApplyOptions{Now: true}); err != nil {
		b.log.fail("apply: %v", err)
	}
	time.Sleep(5 * time.Second)
	if _, err := client.Apply(ctx, []byte(b.routes()+"\ntrial: {share: 50%, by: request}"), api.ApplyOptions{}); err != nil {
		b.log.fail("start a trial: %v", err)
	}
	time.Sleep(5 * time.Second)
	for i := range businessTenants {
		b.send(b.oneUp(b.r), fmt.Sprint("t", i))
	}
	_, err := client.PromoteTrial(ctx)
	b.log.logf("promote: %v", err) // equal quotas start no trial
}

func (b *business) checkStatements() {
	for _, m := range b.machines {
		rows := b.rowsAt(m)
		b.checkRequests(m, rows)
		for name, now := range rows {
			if was, hasEnded := b.ended[name]; hasEnded && !reflect.DeepEqual(now, was) {
				b.log.fail("at %s, the statement %v has changed from %+v to %+v", m.name, name, was, now)
			}
			if name.until <= b.wallTime().Unix() {
				b.ended[name] = now
			}
		}
		for name := range b.ended {
			if rows[name] == nil {
				b.log.fail("%s lacks the statement %v", m.name, name)
			}
		}
	}
}

// rowsAt returns the rows of all months.
func (b *business) rowsAt(m *machine) map[statementName][]api.TenantUsageRow {
	ctx, cancel := b.ask()
	defer cancel()
	rows := map[statementName][]api.TenantUsageRow{}
	for month := b.first; month <= billing.MonthAt(b.wallTime())+1; month++ {
		page, err := m.process.client.AllTenantUsage(ctx, api.TenantUsageQuery{Month: month.String()})
		if err != nil || (page.Incomplete && len(page.Rows) > 0) || len(page.Unlisted) > 0 {
			b.log.fail("%s lists %s with the warnings %q and the error %v", m.name, month, page.Warnings, err)
		}
		for _, row := range page.Rows {
			name := statementName{row.Tenant, row.Name, row.Resets.Unix()}
			rows[name] = append(rows[name], row)
		}
	}
	return rows
}

func (b *business) checkRequests(m *machine, rows map[statementName][]api.TenantUsageRow) {
	billed := map[sale]int64{}
	for name, ofStatement := range rows {
		for _, row := range ofStatement {
			s := sale{name, row.Plan}
			billed[s] += row.Used
			whole, _ := strconv.ParseInt(strings.TrimSuffix(row.Rate, "/month"), 10, 64) // rows can share an own quota
			isWrong := row.Limit < row.Used || row.Reconstructed
			if quota, isServed := b.served[s]; row.Used != 0 && (!isServed || whole < quota || isWrong) {
				b.log.fail("%s has the row %+v, but its request had the quota %d", m.name, row, quota)
			}
		}
	}
	for s := range b.served {
		if billed[s] != 1 {
			b.log.fail("%s bills the request %v %d times: %+v", m.name, s, billed[s], rows[s.statementName])
		}
	}
}

func TestARowAfterAResetAtAnotherNodeHasOnlyItsOwnQuota(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		b := &business{world: w, r: rand.New(rand.NewPCG(1, 0)), keys: map[string][]string{}}
		b.first = billing.MonthAt(w.wallTime())
		w.applyEverywhere(billedRoutes)
		b.signUp(w.machines[0], "acme")
		serveAt := func(m *machine) {
			time.Sleep(auditLag)
			if status := m.statusFor("/", b.keys["acme"][0]); status != http.StatusOK {
				w.log.fail("%s answers %d", m.name, status)
			}
			time.Sleep(auditLag)
		}
		serveAt(w.machines[0])
		w.applyEverywhere(strings.Replace(billedRoutes, "100/month", "60/month", 1))
		serveAt(w.machines[2])
		reset := api.TenantQuotaReset{Limit: "calls"}
		if _, err := w.machines[1].process.client.ResetTenantQuota(w.t.Context(), "acme", reset); err != nil {
			w.log.fail("reset: %v", err)
		}
		serveAt(w.machines[2])
		for _, m := range w.machines {
			var got []string
			for _, rows := range b.rowsAt(m) {
				for _, row := range rows {
					got = append(got, fmt.Sprint(row.Used, "/", row.Limit))
				}
			}
			if want := []string{"2/100", "1/60"}; !slices.Equal(got, want) {
				w.log.fail("%s has the rows %q, want %q", m.name, got, want)
			}
		}
	})
}
