package tenants

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/terms"
)

// Each change writes its entry even if this node already has that value. Another node may have a newer value that has
// not arrived yet, and the later call must win.

// PutTenant creates a tenant, or changes its settings.
func (s *Store) PutTenant(
	ctx context.Context, name string, r api.TenantRequest, o api.TenantOptions,
) (api.TenantChange, error) {
	var priority string
	if r.Priority != nil {
		priority = *r.Priority
	}
	if err := checkSettings(name, r.Plan, priority); err != nil {
		return api.TenantChange{}, err
	}
	isNew := false
	var from time.Time
	result, err := s.changeTenant(ctx, change{
		tenant:        name,
		TenantOptions: o,
		fill: func(d *draft) error {
			d.warnOfUnlistedPlans(r.Plan)
			a, err := d.existing(name)
			isNew = err != nil
			if isNew && r.IfExists {
				return err
			}
			if err := checkPlacement(orZero(r.Cell), orZero(r.Regions)); err != nil {
				return err
			}
			from = d.now.UTC()
			if isNew && r.From != "" {
				return invalid("from", errors.New("there is no such tenant yet, and a new tenant begins now"))
			}
			if isNew {
				ids, err := d.signUp(name, record{
					plan:     r.Plan,
					priority: priority,
					cell:     orZero(r.Cell),
					regions:  joinRegions(orZero(r.Regions)),
					time:     secondsOf(d.now),
				})
				if err != nil {
					return err
				}
				return d.setBilling(name, ids, r.BillingDay, orZero(r.Quotas))
			}
			if err := d.checkNoClash(name); err != nil {
				return err
			}
			if err := d.setBeginning(a, r); err != nil {
				return err
			}
			if d.begins != 0 {
				from = timeOfMilliseconds(d.begins)
			}
			if r.Plan != "" {
				d.putTerm(name, a.ids, terms.Plan, r.Plan)
				d.warnOfNewPlan(name, r.Plan)
			}
			if r.Priority != nil {
				d.set(kindPriority, name, a.ids, &record{priority: priority})
			}
			d.putPlacement(a, r)
			return d.setBilling(name, a.ids, r.BillingDay, orZero(r.Quotas))
		},
	})
	if err != nil {
		return result, err
	}
	result.Created = isNew
	s.cfg.Log.Info().
		Str("tenant", name).
		Str("cell", result.Tenant.Cell).
		Strs("regions", result.Tenant.Regions).
		Func(logTerms(result.Tenant, from)).
		Str("by", o.By.Name).
		Msg("tenant stored")
	return result, nil
}

// logBilling adds the settings that decide a tenant's bill to a log line, because an audit record has no values.
func logBilling(t api.Tenant) func(*zerolog.Event) {
	var quotas, caps []string
	for _, limit := range slices.Sorted(maps.Keys(t.Quotas)) {
		own := t.Quotas[limit]
		if own.Quota != nil {
			quotas = append(quotas, fmt.Sprintf("%s=%d", limit, *own.Quota))
		}
		if own.Overage != nil {
			caps = append(caps, fmt.Sprintf("%s=%d", limit, *own.Overage))
		}
	}
	return func(line *zerolog.Event) {
		line.Int("billing_day", max(t.BillingDay, 1)).Strs("quotas", quotas).Strs("overage_caps", caps)
	}
}

// SuspendTenant makes all nodes reject a tenant's requests.
func (s *Store) SuspendTenant(ctx context.Context, name string, o api.TenantOptions) (api.TenantChange, error) {
	return s.changeTenant(ctx, change{
		tenant:        name,
		TenantOptions: o,
		endsAccess:    true,
		fill: func(d *draft) error {
			return d.setSuspension(name, &record{time: secondsOf(d.now)})
		},
	})
}

// ResumeTenant ends a tenant's suspension.
func (s *Store) ResumeTenant(ctx context.Context, name string, o api.TenantOptions) (api.TenantChange, error) {
	return s.changeTenant(ctx, change{
		tenant:        name,
		TenantOptions: o,
		fill: func(d *draft) error {
			return d.setSuspension(name, nil)
		},
	})
}

func (d *draft) setSuspension(name string, r *record) error {
	a, err := d.changeable(name)
	if err != nil {
		return err
	}
	d.set(kindSuspension, name, a.ids, r)
	return nil
}

// RemoveTenant removes a tenant with its keys and credits. The tenant's revocations and its history stay.
func (s *Store) RemoveTenant(ctx context.Context, name string, o api.TenantOptions) (api.TenantChange, error) {
	var removed api.Tenant
	remove := func(d *draft) error {
		a, err := d.changeable(name)
		if err != nil {
			return err
		}
		removed = d.describe(a)
		d.recordRemoval(a)
		d.deleteTotals(d.totalsOf(name, a.ids))
		for _, entry := range d.relied {
			if _, exists := d.values.Get(entry); exists {
				d.writes[entry] = nil
			}
		}
		for _, sum := range a.hashes {
			d.deleteKey(sum)
		}
		return nil
	}
	result, err := s.changeTenant(ctx, change{tenant: name, TenantOptions: o, endsAccess: true, fill: remove})
	result.Tenant = removed
	return result, err
}

// changeTenant commits a change of one tenant, and describes the tenant afterwards.
func (s *Store) changeTenant(ctx context.Context, c change) (result api.TenantChange, err error) {
	result.Warnings, result.Wait, err = s.commit(ctx, c)
	if err != nil {
		return result, err
	}
	result.Tenant = api.Tenant{Name: c.tenant, Keys: []api.TenantKey{}} // in case it has been removed meanwhile
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.index.find(c.tenant); a != nil {
		result.Tenant = s.index.describe(a)
	}
	return result, nil
}
