package limits

import (
	"iter"
	"math"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// NameTenants names the recorded keys of the table's limits that count a cost by tenant. Otherwise a node that has
// restarted would know a tenant's use, but not whose use it is, until that tenant sends a request.
func (l *Limiter) NameTenants(table *routetable.Table) {
	byTenant := slices.DeleteFunc(slices.Clone(table.Limits()), func(r *routetable.CompiledLimit) bool {
		return !r.HasCost() || !r.CountsByTenantAlone()
	})
	if len(byTenant) == 0 || len(table.Tenants()) == 0 {
		return
	}
	isRecorded := map[quota.Key]bool{}
	for _, r := range l.engine.Records(nil) {
		isRecorded[r.Key] = true
	}
	for count := range l.state.books.InUse {
		isRecorded[quota.Key(count.Key)] = true
	}
	for _, limit := range byTenant {
		for _, tenant := range table.Tenants() {
			_, key, err := l.ClientKey(limit, tenant, map[string]string{"tenant": tenant.Name})
			if err == nil && isRecorded[key] {
				l.Name(key, "tenant="+tenant.Name)
			}
		}
	}
}

// keys yields the keys that this node uses or is the home of. Used is complete for the keys of limits with a cost, and
// is zero for all other keys but those of monthly quotas.
//
// A daily budget stays used long after the nodes have dropped its key, and after a restart. Such keys are added from
// the records of long quotas.
func (l *Limiter) keys(all []api.Limit) iter.Seq[listedKey] {
	withCost := map[uint64]string{} // the names of the limits, by the ID in their records
	hidesUse := map[string]bool{}
	for _, limit := range all {
		if limit.Cost != "" {
			withCost[(&quota.Limit{Name: limit.Name, Monthly: limit.IsMonthly()}).RecordID()] = limit.Name
		}
		hidesUse[limit.Name] = limit.Cost == "" && !limit.IsMonthly()
	}
	return func(yield func(listedKey) bool) {
		recorded := l.recordedUse(withCost)
		for _, e := range l.engines() {
			for k := range l.keysOf(e) {
				if tokens, ok := recorded[k.limit][k.key]; ok {
					applyRecord(&k.LimitKey, tokens)
					delete(recorded[k.limit], k.key)
				} else if hidesUse[k.limit] {
					k.Used = 0
				}
				if !yield(k) {
					return
				}
			}
		}
		for limit, idle := range recorded {
			for key, tokens := range idle {
				if tokens > 0 && !yield(listedKey{l.describeIdle(key, tokens), limit, key}) {
					return
				}
			}
		}
	}
}

// recordedUse returns the tokens that are used according to the records and the ledger, by the limit's name and key.
func (l *Limiter) recordedUse(limits map[uint64]string) map[string]map[quota.Key]int64 {
	if len(limits) == 0 {
		return nil
	}
	all := map[string]map[quota.Key]int64{}
	for _, name := range limits {
		all[name] = map[quota.Key]int64{}
	}
	quotas := *l.state.quotas.Load()
	now := l.state.now()
	for _, r := range l.engine.Records(nil) {
		if q, byKey := quotas[r.Limit], all[limits[r.Limit]]; q != nil && byKey != nil && !r.Monthly {
			byKey[r.Key] = max(byKey[r.Key], int64(math.Round(r.Used(now, q)*q.Burst)))
		}
	}
	for count := range l.state.books.InUse {
		if byKey := all[limits[count.Limit]]; byKey != nil {
			byKey[quota.Key(count.Key)] = count.Amount
		}
	}
	return all
}

// applyRecord gives a key the use that its records show, unless this node is the home and knows better.
func applyRecord(k *api.LimitKey, tokens int64) {
	if k.Pool == nil {
		k.Used = tokens
	}
}

// describeIdle describes a key that only its records know.
func (l *Limiter) describeIdle(key quota.Key, tokens int64) api.LimitKey {
	return l.describe(quota.KeyStatus{Key: key, Limit: &quota.Limit{}, Mode: "normal", Used: float64(tokens)})
}
