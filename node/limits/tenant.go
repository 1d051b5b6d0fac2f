package limits

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// TenantUsage is a tenant's usage as one node knows it.
type TenantUsage struct {
	api.TenantUsage

	unrecorded []string // the limits that refill too fast to have records, so that only the home knows their use

	monthlyKeys map[string]billedKey // of the limits that the ledger counts, by name
}

type billedKey struct {
	key   quota.Key
	terms billing.Terms
}

// Quota returns the use of one limit. The name in the result is empty if the tenant has no such limit.
func (u *TenantUsage) Quota(limit string) api.TenantQuota {
	if i := slices.IndexFunc(u.Limits, func(q api.TenantQuota) bool { return q.Name == limit }); i >= 0 {
		return u.Limits[i]
	}
	return api.TenantQuota{}
}

// MonthlyKey returns the tenant's current key of a monthly quota of the whole mesh, with its terms. Errors are
// *api.Problem.
func (u *TenantUsage) MonthlyKey(limit string) (quota.Key, billing.Terms, error) {
	billed, ok := u.monthlyKeys[limit]
	switch {
	case ok:
		return billed.key, billed.terms, nil
	case u.Quota(limit).Name == "":
		return 0, billing.Terms{}, api.NewProblem(http.StatusNotFound,
			"tenant %s has no monthly limit %q that counts by tenant alone; 'meshgw tenant usage %s' lists its limits",
			u.Tenant, limit, u.Tenant)
	default:
		return 0, billing.Terms{}, api.NewProblem(http.StatusUnprocessableEntity,
			"limit %s is not a monthly quota with the scope mesh for tenant %s", limit, u.Tenant)
	}
}

// NeedsHomes reports whether the usage is complete only after Add has got that of the other nodes.
func (u *TenantUsage) NeedsHomes() bool { return len(u.unrecorded) > 0 }

// Add takes from another node's usage what only the home of a key knows.
func (u *TenantUsage) Add(other api.TenantUsage) {
	for _, theirs := range other.Limits {
		i := slices.IndexFunc(u.Limits, func(q api.TenantQuota) bool { return q.Name == theirs.Name })
		if slices.Contains(u.unrecorded, theirs.Name) && theirs.Used > u.Limits[i].Used {
			u.Limits[i].Used = theirs.Used
			u.Limits[i].Remaining = theirs.Remaining
		}
	}
}

// TenantUsage returns what a tenant has used of each hourly, daily and monthly limit that counts by tenant alone. It
// leaves out the limits of routes that do not admit the tenant. Its cost does not depend on the number of tenants.
func (l *Limiter) TenantUsage(table *routetable.Table, tenant *routetable.CompiledTenant) TenantUsage {
	isListed := map[string]bool{}
	for _, rule := range table.CompiledRoutes() {
		if !rule.AdmitsTenant(tenant) {
			continue
		}
		for _, limit := range rule.Limits {
			isListed[limit.Name] = true
		}
	}
	usage := TenantUsage{monthlyKeys: map[string]billedKey{}}
	usage.TenantUsage = api.TenantUsage{Tenant: tenant.Name, Plan: tenant.Plan, Limits: []api.TenantQuota{}}
	for _, limit := range table.Limits() {
		if isListed[limit.Name] && limit.CountsByTenantAlone() {
			l.addQuota(&usage, limit, tenant, map[string]string{"tenant": tenant.Name})
		}
	}
	if own := OwnLimit(tenant); own != nil {
		l.addQuota(&usage, own, tenant, nil)
	}
	if len(usage.monthlyKeys) > 0 {
		month := live.TenantCycle(tenant).PeriodAt(l.state.now()).Month
		if gap := l.Gap(month); gap != "" {
			usage.Incomplete = true
			usage.Warnings = []string{"the monthly usage is incomplete: " + gap}
		}
	}
	hasCredits := slices.ContainsFunc(usage.Limits, func(q api.TenantQuota) bool { return q.Credits.Totals != nil })
	if gap := l.state.books.DrawsGap(); hasCredits && gap != "" {
		usage.Incomplete = true
		usage.Warnings = append(usage.Warnings, gap)
	}
	return usage
}

// DescribeMonth returns the use of a monthly quota of the whole mesh as the admin API shows it.
func DescribeMonth(terms *billing.Terms, used, extra int64) api.TenantQuota {
	q := api.TenantQuota{
		Name:      terms.Limit,
		Rate:      routetable.Rate{N: terms.Quota, Per: routetable.Month}.String(),
		Cost:      terms.Cost,
		Limit:     terms.Quota + extra,
		Used:      used,
		Remaining: max(0, terms.Quota+extra-used),
		Resets:    terms.Period().End,
		Scope:     "mesh",
		Shadow:    terms.Shadow,
		Extra:     extra,
	}
	if terms.Overage > 0 {
		q.Overage = max(0, used-q.Limit)
	}
	return q
}

// addQuota adds a tenant's use of a limit, if the tenant's rate is hourly, daily or monthly.
func (l *Limiter) addQuota(
	usage *TenantUsage, limit *routetable.CompiledLimit, tenant *routetable.CompiledTenant, values map[string]string,
) {
	own, key, err := l.ClientKey(limit, tenant, values)
	if err != nil || own.Per < time.Hour {
		return
	}
	used := l.Used(RateOf(own), key)
	q := api.TenantQuota{
		Name:      limit.Name,
		Rate:      own.Spec.Rate.String(),
		Cost:      own.Spec.Cost,
		Limit:     own.Burst,
		Used:      used,
		Remaining: max(0, own.Burst-used),
		Scope:     "mesh",
		Shadow:    own.Shadow,
	}
	if own.Per == routetable.Month {
		terms := live.TermsOf(own, tenant, live.CycleOf(tenant, own.Key).PeriodAt(l.state.now()))
		running := l.state.books.RunningUnder(key, &terms)
		q = DescribeMonth(&terms, used+running.UsedElsewhere, running.Extra)
		if billing.IsCounted(RateOf(own)) {
			q.Overage = running.Overage // today's quota may not be the quota under which the requests were served
			usage.monthlyKeys[limit.Name] = billedKey{key, terms}
		}
		if own.Credits {
			l.addCredits(&q, own, tenant, billedKey{key, terms})
		}
	}
	switch {
	case own.PerNode:
		q.Scope = "node"
	case own.PerRegion:
		q.Scope = "region"
		usage.unrecorded = append(usage.unrecorded, q.Name)
	case !RateOf(own).IsLongQuota():
		usage.unrecorded = append(usage.unrecorded, q.Name)
	}
	usage.Limits = append(usage.Limits, q)
}

// OwnLimit returns the rate that is set in a tenant's definition as a limit, or nil if the tenant has no such rate.
func OwnLimit(t *routetable.CompiledTenant) *routetable.CompiledLimit {
	if t.N == 0 {
		return nil
	}
	return &routetable.CompiledLimit{
		Name:   tenantPrefix + t.Name,
		N:      t.N,
		Per:    t.Per,
		Burst:  t.Burst,
		Shadow: t.Shadow,
		Spec:   &routetable.Limit{Rate: t.Spec.Limits.Rate},
	}
}

// UsageOfTenant is like Usage, but returns only the keys of one tenant. It computes the keys of the limits that count
// by tenant alone, so it also finds a key whose name this node has forgotten.
func (l *Limiter) UsageOfTenant(
	all []api.Limit,
	table *routetable.Table,
	tenant *routetable.CompiledTenant,
) []api.LimitUse {
	// A key's name can also be that of an earlier month, plan or tenant, so the limits in this map go by hashes.
	known := map[string]tenantKeys{}
	for _, limit := range table.Limits() {
		if !limit.CountsByTenantAlone() {
			continue
		}
		known[limit.Name] = tenantKeys{}
		for _, other := range limit.OwnRates() {
			known[other.Name] = tenantKeys{}
		}
		known[limit.For(tenant).Name] = l.keysOfTenant(limit, tenant)
	}
	subject := "tenant=" + tenant.Name
	uses := l.selectKeys(all, func(k listedKey) bool {
		if keys, isKnown := known[k.limit]; isKnown {
			return keys.limit != nil && (k.key == keys.rate || k.key == keys.slots)
		}
		return hasSubject(k.LimitKey, subject)
	})
	for i, use := range uses {
		if keys := known[use.Name]; keys.limit != nil {
			uses[i].Keys = l.completeKeys(use.Keys, keys, subject)
		}
	}
	return OnlyOfTenant(uses, tenant.Name)
}

// tenantKeys has a tenant's keys of a limit that counts by tenant alone. limit is nil if the tenant has none.
type tenantKeys struct {
	limit       *routetable.CompiledLimit
	rate, slots quota.Key
}

func (l *Limiter) keysOfTenant(limit *routetable.CompiledLimit, tenant *routetable.CompiledTenant) tenantKeys {
	own, rate, err := l.ClientKey(limit, tenant, map[string]string{"tenant": tenant.Name})
	if err != nil {
		return tenantKeys{}
	}
	return tenantKeys{own, rate, l.Key(&quota.Limit{Name: own.Name, Slots: 1}, tenant.AppendIdentity(nil))}
}

// completeKeys adds the subject and the recorded use to those of a tenant's keys that this node has listed.
func (l *Limiter) completeKeys(listed []api.LimitKey, keys tenantKeys, subject string) []api.LimitKey {
	if own := keys.limit; own.N > 0 && !own.PerRegion && RateOf(own).IsLongQuota() {
		tokens := l.Used(RateOf(own), keys.rate)
		if i := slices.IndexFunc(listed, func(k api.LimitKey) bool { return k.Key == hexKey(keys.rate) }); i >= 0 {
			applyRecord(&listed[i], tokens)
		} else if tokens > 0 {
			listed = append(listed, l.describeIdle(keys.rate, tokens))
		}
	}
	for i := range listed {
		listed[i].Of = subject
	}
	return listed
}

// hasSubject reports whether a key's name has a part, such as tenant=acme.
func hasSubject(k api.LimitKey, subject string) bool {
	return strings.Contains(k.Of, subject) && slices.Contains(strings.Fields(k.Of), subject) // the first is faster
}

// OnlyOfTenant removes the keys of all other tenants from uses, and then the limits that have nothing to do with the
// tenant.
func OnlyOfTenant(uses []api.LimitUse, tenant string) []api.LimitUse {
	isOfOther := func(k api.LimitKey) bool { return !hasSubject(k, "tenant="+tenant) }
	for i := range uses {
		uses[i].Keys = busiest(slices.DeleteFunc(uses[i].Keys, isOfOther))
	}
	return slices.DeleteFunc(uses, func(u api.LimitUse) bool {
		return len(u.Keys) == 0 && u.Name != tenantPrefix+tenant
	})
}
