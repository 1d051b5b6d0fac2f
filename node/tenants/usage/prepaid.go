package usage

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// prepaidTenants remembers the tenants with credits by name, so that a purchase computes the keys of only one tenant.
type prepaidTenants map[string]*prepaidTenant

type prepaidTenant struct {
	applied, latest tenantVersions
	keys            []quota.Key // of applied
}

// tenantVersions has a tenant as it is now, and as it will be at the next midnight. The store never changes a version.
type tenantVersions struct{ today, tomorrow *routetable.CompiledTenant }

// prepaidInputs is what the keys of all tenants depend on.
type prepaidInputs struct {
	secret *quota.Secret
	billed []*routetable.CompiledLimit
	now    time.Time
	isNew  bool // the tables, the secret or the day have changed since the last update
}

// update returns the changes for Books.SetPrepaid. Like ownAmounts, it includes the keys that tenants will have at the
// next midnight.
func (all prepaidTenants) update(stored StoredTenants, in prepaidInputs) map[quota.Key]*books.Prepaid {
	midnight := in.now.Truncate(24 * time.Hour).Add(24 * time.Hour)
	for _, t := range stored.WithOwnQuotas(in.now) {
		if len(t.Credits) > 0 {
			all.named(t.Name).latest.today = t
		}
	}
	for _, t := range stored.WithOwnQuotas(midnight) {
		if len(t.Credits) > 0 {
			all.named(t.Name).latest.tomorrow = t
		}
	}
	changes := map[quota.Key]*books.Prepaid{}
	for name, p := range all {
		if in.isNew || p.latest != p.applied {
			for _, k := range p.keys {
				changes[k] = nil
			}
			p.keys = nil
			p.addKeys(changes, &in, p.latest.tomorrow, midnight)
			p.addKeys(changes, &in, p.latest.today, in.now) // last, because today's terms apply to a key of both days
		}
		if p.latest == (tenantVersions{}) {
			delete(all, name)
		}
		p.applied = p.latest
		p.latest = tenantVersions{}
	}
	return changes
}

func (all prepaidTenants) named(name string) *prepaidTenant {
	p := all[name]
	if p == nil {
		p = &prepaidTenant{}
		all[name] = p
	}
	return p
}

// addKeys adds the keys that a version of the tenant, which may be nil, has at a time.
func (p *prepaidTenant) addKeys(
	changes map[quota.Key]*books.Prepaid, in *prepaidInputs, t *routetable.CompiledTenant, at time.Time,
) {
	if t == nil {
		return
	}
	cycle := live.TenantCycle(t)
	period := cycle.PeriodAt(at)
	for _, l := range in.billed {
		rate := l.For(t)
		prepaid := limits.PrepaidOf(rate, t, period)
		if prepaid == nil {
			continue
		}
		k := cycle.Key(in.secret, limits.RateOf(rate), t.AppendIdentity(nil), period)
		if changes[k] == nil {
			p.keys = append(p.keys, k)
		}
		changes[k] = prepaid
	}
}
