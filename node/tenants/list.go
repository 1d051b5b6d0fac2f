package tenants

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

const defaultPageSize = 100

// ListTenants returns one page of the tenants that match a query.
func (s *Store) ListTenants(q api.TenantQuery) (api.TenantPage, error) {
	search := strings.ToLower(q.Search)
	s.mu.Lock()
	defer s.mu.Unlock()
	page := api.TenantPage{Tenants: []api.Tenant{}, Total: s.index.tenants}
	for _, name := range s.index.namesAfter(q.After) {
		if !strings.Contains(strings.ToLower(name), search) {
			continue
		}
		a := s.index.find(name)
		t := s.index.tenantNow(a)
		if (q.Plan != "" && t.Plan != q.Plan) || (q.Cell != "" && t.Cell != q.Cell) {
			continue
		}
		if len(page.Tenants) == cmp.Or(q.Limit, defaultPageSize) {
			page.Next = page.Tenants[len(page.Tenants)-1].Name
			break
		}
		page.Tenants = append(page.Tenants, s.index.describe(a))
	}
	return page, nil
}

// Tenant returns a stored tenant with the names of its keys.
func (s *Store) Tenant(name string) (api.Tenant, error) {
	tables := s.cfg.Tables()
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.index.find(name)
	if a == nil {
		return api.Tenant{}, unknownTenant(name, tables)
	}
	t := s.index.describe(a)
	t.RevokedKeys = s.index.revokedKeys(name, t.Created)
	return t, nil
}

// maxRevokedKeys is enough to show which key a client may still be sending.
const maxRevokedKeys = 20

// revokedKeys returns the latest revocations of a tenant. Those before its creation belong to an earlier tenant with
// the same name.
func (x *index) revokedKeys(tenant string, created time.Time) (all []api.RevokedTenantKey) {
	for _, sum := range x.revokedOf[tenant] {
		r := x.revoked[sum]
		if at := timeOf(r.time); !at.Before(created) && !r.hasEnded(x.now()) {
			all = append(all, api.RevokedTenantKey{Name: r.key, Revoked: at})
		}
	}
	slices.SortFunc(all, func(a, b api.RevokedTenantKey) int {
		return cmp.Or(b.Revoked.Compare(a.Revoked), strings.Compare(a.Name, b.Name))
	})
	return all[:min(len(all), maxRevokedKeys)]
}

// namesAfter returns the sorted names of the tenants that come after a name, which need not exist.
func (x *index) namesAfter(name string) []string {
	names := x.sortedNames()
	i, found := slices.BinarySearch(names, name)
	if found {
		i++
	}
	return names[i:]
}

func (x *index) describe(a *account) api.Tenant {
	s := x.settingsOf(a.name, a.ids)
	t := api.Tenant{
		Name:      a.name,
		Plan:      s.plan,
		Priority:  s.priority,
		Suspended: s.isSuspended,
		Created:   timeOf(s.created),
		Cell:      s.cell.value,
		Regions:   splitRegions(s.regions.value),
	}
	t.BillingDay = s.billing.day()
	t.Quotas = describeQuotas(s.billing.quotas)
	t.Pending = s.describePending()
	t.Keys = []api.TenantKey{}
	for _, k := range x.keysOf(a) {
		t.Keys = append(t.Keys, api.TenantKey{
			Name:    k.keyName,
			Created: timeOf(k.time),
			Expires: timeOf(k.expires),
			Scopes:  k.keyScopes().List(),
			Expired: k.hasExpired(x.now()),
		})
	}
	return t
}
