package tenants

import (
	"bytes"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// revokedCursor begins the cursors of the pages with revocations, and is followed by the last hash. No name has a
// colon.
const revokedCursor = "revoked:"

// ExportTenants returns one page of the export. Each page can be imported as it is. The revocations come last, so that an
// export also has those that were made after it had read their keys.
func (s *Store) ExportTenants(after string) (api.TenantBatch, error) {
	if after == "" || routetable.IsName(after) {
		s.mu.Lock()
		page, tenants := s.index.exportTenants(after)
		s.mu.Unlock()
		return page, s.exportCredits(page.Tenants, tenants)
	}
	text, isCursor := strings.CutPrefix(after, revokedCursor)
	last, err := hex.DecodeString(text)
	if !isCursor || err != nil {
		return api.TenantBatch{}, api.NewProblem(http.StatusBadRequest,
			"?after: expected the value of next in the previous page")
	}
	tables := s.cfg.Tables()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.exportRevocations(last, tables), nil
}

// exportTenants returns a page without credits, and the tenant of each of its records.
func (x *index) exportTenants(after string) (page api.TenantBatch, tenants []*routetable.CompiledTenant) {
	keys := 0
	for _, name := range x.namesAfter(after) {
		a := x.find(name)
		t := x.export(a)
		keys += t.BatchWeight() + len(a.tenant.Credits)
		if len(page.Tenants) == api.MaxTenantBatch || (keys > api.MaxTenantKeyBatch && len(page.Tenants) > 0) {
			page.Next = page.Tenants[len(page.Tenants)-1].Name
			return page, tenants
		}
		page.Tenants = append(page.Tenants, t)
		tenants = append(tenants, a.tenant.CompiledTenant)
	}
	if len(x.revoked) > 0 {
		page.Next = revokedCursor
	}
	return page, tenants
}

func (x *index) export(a *account) api.TenantRecord {
	s := x.settingsOf(a.name, a.ids)
	t := api.TenantRecord{
		Name:      a.name,
		Plan:      s.plan,
		Priority:  s.priority,
		Suspended: s.isSuspended,
		Created:   timeOf(s.created),
		Cell:      s.cell.value,
		Regions:   splitRegions(s.regions.value),

		CellChanged:    s.cell.changedAt(),
		RegionsChanged: s.regions.changedAt(),
	}
	if day := s.billing.day(); day != 0 {
		t.BillingDay = &day
	}
	t.Quotas = describeQuotas(s.billing.quotas)
	s.exportTerms(&t, x.now())
	for _, k := range x.keysOf(a) {
		t.Keys = append(t.Keys, api.TenantKeyRecord{
			Name:    k.keyName,
			SHA256:  hex.EncodeToString(k.sum[:]),
			Created: timeOf(k.time),
			Expires: timeOf(k.expires),
			Scopes:  k.keyScopes().List(),
		})
	}
	return t
}

func (x *index) exportRevocations(after []byte, tables []*routetable.Table) (page api.TenantBatch) {
	var sums []hash
	for sum := range x.revoked {
		if bytes.Compare(sum[:], after) > 0 && x.isBarred(sum, tables) {
			sums = append(sums, sum)
		}
	}
	slices.SortFunc(sums, func(a, b hash) int { return bytes.Compare(a[:], b[:]) })
	if len(sums) > api.MaxTenantKeyBatch {
		sums = sums[:api.MaxTenantKeyBatch]
		page.Next = revokedCursor + hex.EncodeToString(sums[len(sums)-1][:])
	}
	for _, sum := range sums {
		r := x.revoked[sum]
		page.Revoked = append(page.Revoked, api.RevokedKey{
			SHA256:  hex.EncodeToString(sum[:]),
			Tenant:  r.tenant,
			Name:    r.key,
			Revoked: timeOf(r.time),
		})
	}
	return page
}
