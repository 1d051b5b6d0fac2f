package tenants

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// exportCredits adds the credits to the records of some tenants. It must be called without s.mu.
func (s *Store) exportCredits(records []api.TenantRecord, tenants []*routetable.CompiledTenant) error {
	for i, t := range tenants {
		if len(t.Credits) == 0 {
			continue
		}
		if gap := s.cfg.DrawsGap(); gap != "" {
			return api.NewProblem(http.StatusConflict,
				"an export from this node could give tenant %s credits that it has already used: %s", t.Name, gap)
		}
		records[i].Credits = map[string]api.CreditsRecord{}
		for _, totals := range t.Credits {
			c := s.describeCredits(t, totals.Limit)
			records[i].Credits[totals.Limit] = api.CreditsRecord{
				Granted:   c.Granted,
				Withdrawn: c.Withdrawn,
				Drawn:     c.Drawn,
			}
		}
	}
	return nil
}

func checkCredits(credits map[string]api.CreditsRecord) error {
	if err := api.CheckCredits(credits); err != nil {
		return invalid("credits", err)
	}
	for limit := range credits {
		if !routetable.IsName(limit) {
			return invalid("credits", fmt.Errorf("the name of a limit: %w", errName))
		}
	}
	return nil
}

// importCredits raises the totals of a tenant. Only a new tenant also gets what the record has drawn, because the
// statements of a stored tenant already have that amount.
func (im *importer) importCredits(t api.TenantRecord, ids []uint64) error {
	isNew := im.find(t.Name) == nil
	var changed []string
	for _, limit := range slices.Sorted(maps.Keys(t.Credits)) {
		c := t.Credits[limit]
		writes := len(im.writes)
		raise := func(field string, kind totalKind, amount int64) {
			stored := im.setTotal(t.Name, ids, limit, kind, amount, false)
			switch detail := limit + " " + field; {
			case isNew:
			case stored < amount:
				im.report(api.ImportCreditsRaised, t.Name, "", fmt.Sprintf("%s from %d to %d", detail, stored, amount))
			case stored > amount && amount > 0:
				im.report(api.ImportCreditsKept, t.Name, "", fmt.Sprintf("%s %d instead of %d", detail, stored, amount))
			}
		}
		raise("granted", totalGranted, c.Granted)
		raise("withdrawn", totalWithdrawn, c.Withdrawn)
		if isNew {
			raise("drawn", totalImported, c.Drawn)
		} else if c.Drawn > 0 {
			stored := im.find(t.Name).tenant.CompiledTenant
			im.ignoredDraws = append(im.ignoredDraws, ignoredDraw{stored, limit, c.Drawn})
		}
		if len(im.writes) == writes {
			continue
		}
		changed = append(changed, limit)
		if !im.hasCreditLimit(limit) {
			im.warn("there is no limit %s with credits in the route table, so tenants cannot use these credits", limit)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return im.checkCanHaveCredits(t.Name, ids, changed...)
}

// ignoredDraw is what the record of a stored tenant has drawn.
type ignoredDraw struct {
	tenant *routetable.CompiledTenant
	limit  string
	drawn  int64
}

// reportIgnoredDraws reports the tenants whose balance is now higher than their record allows, as happens if the record
// comes from another mesh. It must be called without s.mu.
func (s *Store) reportIgnoredDraws(im *importer) {
	for _, record := range im.ignoredDraws {
		if drawn := s.describeCredits(record.tenant, record.limit).Drawn; drawn < record.drawn {
			detail := fmt.Sprintf("%s drawn %d instead of %d", record.limit, drawn, record.drawn)
			im.report(api.ImportDrawnKept, record.tenant.Name, "", detail)
		}
	}
}
