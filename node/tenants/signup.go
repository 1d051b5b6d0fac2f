package tenants

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
)

// CreateTenant creates a tenant and its first key in one write. It fails if this node knows a tenant with the name,
// or learns of one while it waits for other nodes.
func (s *Store) CreateTenant(
	ctx context.Context, name string, r api.TenantSignUp, o api.TenantOptions,
) (api.TenantChange, error) {
	if err := checkSettings(name, r.Plan, r.Priority); err != nil {
		return api.TenantChange{}, err
	}
	key, secret, err := newKey(name, r.Key, s.cfg.Now())
	if err != nil {
		return api.TenantChange{}, api.NewProblem(http.StatusUnprocessableEntity, "key.%v", err)
	}
	result, err := s.changeTenant(ctx, change{
		tenant:        name,
		TenantOptions: o,
		isExclusive:   secret == "",
		isSignUp:      true,
		fill:          func(d *draft) error { return d.createWithKey(r, &key) },
	})
	if err != nil {
		return result, err
	}
	if o.Wait != "" {
		if err := s.withdrawIfContested(ctx, key, o); err != nil {
			return api.TenantChange{}, err
		}
	}
	result.Created = true
	result.Key = secret
	result.KeyName = key.keyName
	s.cfg.Log.Info().
		Str("tenant", name).
		Str("plan", r.Plan).
		Func(logBilling(result.Tenant)).
		Str("name", key.keyName).
		Str("by", o.By.Name).
		Msg("tenant created")
	return result, nil
}

// createWithKey adds a tenant and its key, and sets the ID of key.
func (d *draft) createWithKey(r api.TenantSignUp, key *storedKey) error {
	if d.find(key.tenant) != nil {
		return api.NewProblem(http.StatusConflict, "nothing was changed, because tenant %s already exists", key.tenant)
	}
	if err := checkPlacement(r.Cell, orZero(r.Regions)); err != nil {
		return err
	}
	ids, err := d.signUp(key.tenant, record{
		plan:     r.Plan,
		priority: r.Priority,
		cell:     r.Cell,
		regions:  joinRegions(orZero(r.Regions)),
		time:     secondsOf(d.now),
	})
	if err != nil {
		return err
	}
	if err := d.setBilling(key.tenant, ids, r.BillingDay, orZero(r.Quotas)); err != nil {
		return err
	}
	if err := d.checkKeyIsNew("key.sha256", key.sum); err != nil {
		return err
	}
	d.warnOfUnlistedPlans(r.Plan)
	d.dropEndedRevocations(1)
	key.id = ids[0]
	d.addKey(*key, ids)
	return nil
}

// signUp adds a tenant that the store does not have, and returns its IDs.
func (d *draft) signUp(name string, r record) ([]uint64, error) {
	if tenantInTables(d.tables, name) != nil {
		return nil, nameIsTaken(name)
	}
	if err := admincalls.CheckNewName(name); err != nil {
		return nil, invalid("name", err)
	}
	if r.plan == "" {
		return nil, invalid("plan", errNoPlan)
	}
	return d.create(name, r), nil
}

func nameIsTaken(name string) error {
	return api.NewProblem(http.StatusConflict,
		"the route table has a tenant %q: choose another name, "+
			"or move that tenant with 'meshgw tenant import --from-routes' and the role write", name)
}
