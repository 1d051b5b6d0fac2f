package routetable

import "slices"

// BillingDayFor returns the day on which the tenant's months begin under a limit with this key. That is the first day
// if the key lacks the tenant, because other tenants then share the count. The tenant may be nil.
func (t *CompiledTenant) BillingDayFor(key []KeyPart) int {
	if t == nil || t.BillingDay == 0 || !slices.Contains(key, KeyPart{Kind: KeyTenant}) {
		return 1
	}
	return t.BillingDay
}

// CountsByTenantAlone reports whether the limit has one count for each tenant.
func (r *CompiledLimit) CountsByTenantAlone() bool {
	return len(r.Key) == 1 && r.Key[0].Kind == KeyTenant
}

// IsLongQuota reports whether the limit's burst takes more than a minute to refill, so that the mesh saves its counts.
func (r *CompiledLimit) IsLongQuota() bool {
	return r.N > 0 && float64(r.Burst) > 60*float64(r.N)/r.Per.Seconds()
}

// Compiled returns the compiled form of a valid limit that need not belong to a table.
func (l *Limit) Compiled() *CompiledLimit { return compileLimit(l) }
