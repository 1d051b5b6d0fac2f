package tenants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// billingSettings are what the entries of all IDs say about a tenant's monthly quotas.
type billingSettings struct {
	firstDay   int // of the first ID; zero if it was created without a day
	newDay     *routetable.NewBillingDay
	dayVersion uint64

	quotas []routetable.OwnQuota // see settings.at
}

// follow takes an entry into account. It must get the entries of the first ID first.
func (s *billingSettings) follow(kind string, id uint64, isFirstID bool, r *record, version uint64) {
	switch {
	case version == 0:
	case kind == kindBillingDay && isFirstID:
		s.firstDay = r.billingDay
	case kind == kindBillingDay && r.billingDay != s.firstDay && version > s.dayVersion:
		// A repeated sign-up with another day counts as a change at that time.
		running := billing.PeriodAt(time.UnixMilli(int64(id>>randomBits)), s.firstDay)
		s.newDay = &routetable.NewBillingDay{Day: r.billingDay, From: running.Start.Unix(), Until: running.End.Unix()}
		s.dayVersion = version
	case kind == kindNewDay && version > s.dayVersion && r.from < r.until && r.until <= lastSecond:
		s.newDay = &routetable.NewBillingDay{Day: r.billingDay, From: r.from, Until: r.until}
		s.dayVersion = version
	}
}

// day returns the latest billing day, or zero if the tenant has never had one.
func (s *billingSettings) day() int {
	if s.newDay != nil {
		return s.newDay.Day
	}
	return s.firstDay
}

func (s *billingSettings) applyTo(t *routetable.CompiledTenant) {
	t.BillingDay = s.firstDay
	t.NewBillingDay = s.newDay
	t.OwnQuotas = s.quotas
}

// setBilling writes the billing day and the own quotas of a tenant, as far as they are given.
func (d *draft) setBilling(name string, ids []uint64, day *int, quotas map[string]api.OwnQuota) error {
	if err := d.setBillingDay(name, ids, day); err != nil {
		return err
	}
	for _, limit := range slices.Sorted(maps.Keys(quotas)) {
		if quotas[limit] != (api.OwnQuota{}) && !d.hasBilledLimit(limit) {
			return invalid("quotas", fmt.Errorf("there is no monthly limit %q that counts by tenant alone", limit))
		}
	}
	return d.setQuotas(name, ids, quotas)
}

// setBillingDay writes the billing day of a tenant. It does nothing if day is nil. The running period of an existing
// tenant keeps its dates.
func (d *draft) setBillingDay(name string, ids []uint64, day *int) error {
	if day == nil {
		return nil
	}
	if err := billing.CheckDay(*day); err != nil {
		return invalid("billing_day", err)
	}
	a := d.find(name)
	if a == nil {
		d.set(kindBillingDay, name, ids, &record{billingDay: *day})
		return nil
	}
	cycle := live.TenantCycle(a.tenant.CompiledTenant)
	isChange := *day != cmp.Or(cycle.NewDay, cycle.FirstDay, billing.FirstDay)
	running := cycle.PeriodAt(d.now)
	d.set(kindNewDay, name, ids, &record{billingDay: *day, from: running.Start.Unix(), until: running.End.Unix()})
	if isChange {
		cycle.NewDay = *day
		cycle.Running = running
		d.warn("the running period of tenant %s still ends on %s, and the next one, with a whole quota, on %s",
			name, running.End.Format(time.DateOnly), cycle.PeriodAt(running.End).End.Format(time.DateOnly))
	}
	return nil
}

// warnOfNewPlan warns of each long quota that has another count for a tenant's new plan. An own quota is
// shared by all plans.
func (d *draft) warnOfNewPlan(name, plan string) {
	a := d.find(name)
	if a == nil {
		return
	}
	beginsInLaterPeriod := d.begins >= live.TenantCycle(a.tenant.CompiledTenant).PeriodAt(d.now).End.UnixMilli()
	for _, l := range d.tables[0].Limits() {
		before := l.For(a.tenant.CompiledTenant)
		isOwn := slices.ContainsFunc(a.tenant.OwnQuotas, func(q routetable.OwnQuota) bool {
			return q.Limit == l.Name && q.Quota != 0
		})
		if isOwn || (beginsInLaterPeriod && before.Per == routetable.Month) {
			continue
		}
		if before.IsLongQuota() && before != cmp.Or(l.PlanRates[plan], l) {
			d.warn("limit %s counts the plan %s separately, so the use under the plan %s does not reduce its quota",
				l.Name, plan, a.tenant.Plan)
		}
	}
}

// importBilling writes the billing day and the own quotas of a record, where they differ from the stored ones.
func (im *importer) importBilling(t api.TenantRecord, ids []uint64, old settings) error {
	exists := im.find(t.Name) != nil
	if day := cmp.Or(old.billing.day(), billing.FirstDay); t.BillingDay != nil && *t.BillingDay != day {
		if exists {
			im.report(api.ImportBillingDayChanged, t.Name, "", fromTo(strconv.Itoa(day), strconv.Itoa(*t.BillingDay)))
		}
		if err := im.setBillingDay(t.Name, ids, t.BillingDay); err != nil {
			return err
		}
	}
	return im.importQuotas(t, ids, old)
}
