package tenants

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

// Findings reports where the route table does not fit the tenants, the keys that were added with different scopes,
// and the scheduled changes that a member ignores.
func (s *Store) Findings() []api.Finding {
	const replaceKey = "meshgw tenant list # give the customer a new key, then: meshgw tenant key revoke TENANT KEY_NAME"
	const upgrade = "meshgw members # upgrade or remove the nodes of the earlier release"
	return slices.Concat(
		s.Problems().Findings(),
		doctor.Each("key_scopes_differ", s.ReplacedScopes(doctor.MaxPerCode), replaceKey),
		doctor.Each("tenant_schedule_ignored", s.ignoredSchedules(), upgrade),
	)
}

// Problems describes where a route table does not fit the tenants.
type Problems struct {
	Clashes   []string // tenants of the route table that have the name or a key of a stored tenant
	Unserved  []string // routes that must respond with 503 to tenants that they admit
	Misplaced []string // routes that send the requests of tenants out of their cells or regions
}

// Problems returns the first problems of each kind for the route table in service.
func (s *Store) Problems() Problems {
	table := s.cfg.Tables()[0]
	return Problems{
		Clashes:   s.Clashes(doctor.MaxPerCode),
		Unserved:  s.Unserved(table, doctor.MaxPerCode),
		Misplaced: s.Misplaced(table, doctor.MaxPerCode),
	}
}

// Findings describes the problems for the doctor.
func (p Problems) Findings() []api.Finding {
	const (
		fixTenant = "meshgw routes get # save it, remove or correct the tenant, then: meshgw routes apply FILE --prune"
		fillGap   = "meshgw routes get # add the upstream or the endpoint, or move the tenants with: meshgw tenant put"
		fixRoute  = "meshgw routes get # save it, correct the route, then: meshgw routes apply FILE"
	)
	return slices.Concat(
		doctor.Each("tenant_clash", p.Clashes, fixTenant),
		doctor.Each("tenants_unserved", p.Unserved, fillGap),
		doctor.Each("tenants_misplaced", p.Misplaced, fixRoute),
	)
}
