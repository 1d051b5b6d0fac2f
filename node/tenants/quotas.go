package tenants

import (
	"cmp"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota/billing"
)

// setBillingDay writes the billing day of a tenant. It does nothing if day is nil.
func (d *draft) setBillingDay(name string, ids []uint64, day *int) error {
	if day == nil {
		return nil
	}
	if err := billing.CheckDay(*day); err != nil {
		return invalid("billing_day", err)
	}
	d.set(kindBillingDay, name, ids, &record{billingDay: *day})
	if a := d.find(name); a != nil {
		d.warnOfNewPeriod(name, billing.PeriodAt(d.now, a.tenant.BillingDay), billing.PeriodAt(d.now, *day))
	}
	return nil
}

// warnOfNewPeriod warns if a change of the billing day gives a tenant other counts.
func (d *draft) warnOfNewPeriod(name string, before, after billing.Period) {
	if before.Month != after.Month {
		d.warn("the monthly quotas of tenant %s now use the counts of %s instead of %s, until %s",
			name, after.Month, before.Month, after.End.Format(time.DateOnly))
	}
}

// warnOfNewPlan warns of each long quota that has another count for a tenant's new plan.
func (d *draft) warnOfNewPlan(name, plan string) {
	a := d.find(name)
	if a == nil {
		return
	}
	for _, l := range d.tables[0].Limits() {
		before := l.For(a.tenant.CompiledTenant)
		if before.IsLongQuota() && before != cmp.Or(l.PlanRates[plan], l) {
			d.warn("limit %s counts the plan %s separately, so what was used under the plan %s no longer counts",
				l.Name, plan, a.tenant.Plan)
		}
	}
}

// importBillingDay writes the billing day of a record if it differs from the stored day, which may be zero.
func (im *importer) importBillingDay(t api.TenantRecord, ids []uint64, stored int) error {
	stored = cmp.Or(stored, billing.FirstDay)
	if t.BillingDay == nil || *t.BillingDay == stored {
		return nil
	}
	if im.find(t.Name) != nil {
		im.report(api.ImportBillingDayChanged, t.Name, "", fromTo(strconv.Itoa(stored), strconv.Itoa(*t.BillingDay)))
	}
	return im.setBillingDay(t.Name, ids, t.BillingDay)
}
