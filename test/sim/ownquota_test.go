package sim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
)

const ownQuotaRoutes = `
limits: [{name: calls, key: tenant, rate: 1000/month, plan_rates: {pro: 2000/month, team: 3000/month, max: 4000/month}}]
routes: [{name: api, auth: {api_key: {}}, plans: [free, pro, team, max], limits: calls, respond: {status: 200}}]`

// A contract is a tenant with an own quota of 30 calls, and an overage cap of 20.
type contract struct {
	*world
	key string
}

func newContract(w *world) contract {
	w.setWallClocks(time.Date(2000, time.March, 9, 0, 0, 0, 0, time.UTC))
	w.applyEverywhere(ownQuotaRoutes)
	for _, m := range w.machines {
		m.seeds = w.machines
	}
	c := contract{world: w, key: w.machines[0].signUp("acme", 0)}
	c.put(api.TenantRequest{Quotas: &map[string]api.OwnQuota{"calls": {Quota: new(int64(30)), Overage: new(int64(20))}}})
	return c
}

func (c contract) put(change api.TenantRequest) {
	ctx, cancel := c.ask()
	defer cancel()
	if _, err := c.machines[0].process.client.PutTenant(ctx, "acme", change, api.TenantOptions{}); err != nil {
		c.log.fail("change the tenant: %v", err)
	}
	time.Sleep(5 * time.Second)
}

// use moves the tenant to a plan, and checks how many of some requests the nodes serve.
func (c contract) use(plan string, requests, want int) {
	c.put(api.TenantRequest{Plan: plan})
	served := 0
	for i := range requests {
		if c.machines[i%len(c.machines)].statusFor("/", c.key) == http.StatusOK {
			served++
		}
		time.Sleep(5 * time.Second) // the limiter is exact at this pace
	}
	if served != want {
		c.log.fail("under the plan %s, %d of %d requests were served, want %d", plan, served, requests, want)
	}
	time.Sleep(auditLag)
}

// wantRows checks the rows of March at each node, in the form "PLAN USED/QUOTA OVERAGE".
func (c contract) wantRows(want ...string) {
	for _, m := range c.machines {
		page, err := m.process.client.AllTenantUsage(c.t.Context(), api.TenantUsageQuery{Month: "2000-03"})
		var got []string
		for _, row := range page.Rows {
			got = append(got, fmt.Sprintf("%s %d/%d %d", row.Plan, row.Used, row.Limit, row.Overage))
		}
		if !slices.Equal(got, want) {
			c.log.fail("%s has the rows %q and the error %v, want %q", m.name, got, err, want)
		}
	}
}

func (c contract) wantUsage(used, overage int64) {
	for _, m := range c.machines {
		usage, err := m.process.client.TenantUsage(c.t.Context(), "acme")
		if err != nil || len(usage.Limits) != 1 {
			c.log.fail("%s has the usage %+v and the error %v", m.name, usage, err)
		} else if q := usage.Limits[0]; q.Limit != 30 || q.Used != used || q.Overage != overage {
			c.log.fail("%s has the usage %+v, want %d of 30 and an overage of %d", m.name, q, used, overage)
		}
	}
}

func (c contract) wantFinding(want bool) {
	diagnosis, err := c.machines[0].process.client.Doctor(c.t.Context())
	if got := strings.Contains(fmt.Sprint(diagnosis), "own_quota_ignored"); err != nil || got != want {
		c.log.fail("got the diagnosis %+v and the error %v, want own_quota_ignored: %v", diagnosis, err, want)
	}
}

func TestAnOwnQuotaIsGrantedOnceInAPeriod(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		c := newContract(w)
		c.use("free", 20, 20)
		c.use("pro", 15, 15)
		c.wantUsage(35, 5)
		w.renew(w.machines[1], false)
		w.renew(w.machines[2], true)
		c.use("team", 18, 15)
		c.use("max", 3, 0)
		c.use("free", 3, 0)
		c.wantUsage(50, 20)
		rows := []string{"free 20/20 0", "pro 15/10 5", "team 15/0 15", "max 0/0 0"}
		c.wantRows(rows...)

		w.setWallClocks(w.wallTime().AddDate(0, 2, 0)) // March is closed
		time.Sleep(auditLag)
		c.use("max", 3, 3)
		c.wantUsage(3, 0)
		c.wantRows(rows...)
	})
}

// Release 0.10.0 bills a whole quota for each row, so the other nodes must do the same while it is a member.
func TestAnOwnQuotaIsSharedOnlyAfterTheUpgrade(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		c := newContract(w)
		old := w.machines[2]
		old.capability = roster.OldestCapability
		w.renew(old, false)
		c.use("free", 20, 20)
		w.renew(w.machines[1], false)
		c.use("pro", 20, 20)
		c.wantRows("free 20/30 0", "pro 20/30 0")
		c.wantFinding(false)

		old.capability = roster.CurrentCapability
		w.renew(old, false)
		c.use("pro", 1, 1) // at a node that has already recorded these terms
		c.use("team", 15, 15)
		c.wantRows("free 20/30 0", "pro 21/30 0", "team 15/9 6")
		c.wantFinding(false)

		old.capability = roster.OldestCapability
		w.renew(old, true)
		time.Sleep(auditLag)
		c.wantFinding(true)
	})
}

func TestAPendingOwnQuotaAppliesToThePeriodsFirstRequest(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		c := newContract(w)
		c.put(api.TenantRequest{Quotas: &map[string]api.OwnQuota{"calls": {}}})
		c.put(api.TenantRequest{
			Plan:   "max",
			Quotas: &map[string]api.OwnQuota{"calls": {Quota: new(int64(2))}},
			From:   api.PeriodEnd,
		})
		april := time.Date(2000, time.April, 1, 0, 0, 0, 0, time.UTC)
		w.setWallClocks(april.Add(-time.Hour))
		time.Sleep(10 * time.Second)
		w.setWallClocks(april)
		served := 0
		for range 20 { // no timer has run yet
			if w.machines[0].statusFor("/", c.key) == http.StatusOK {
				served++
			}
		}
		if served < 1 || served > 2+len(w.machines) {
			w.log.fail("%d requests were served under an own quota of 2", served)
		}
	})
}
