package tenants

import (
	"context"
	"errors"
	"fmt"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/routetable"
)

// SetCredits sets the totals of a tenant's credits for one limit.
func (s *Store) SetCredits(
	ctx context.Context, name string, r api.TenantCreditsRequest, o api.TenantOptions,
) (api.TenantCreditsChange, error) {
	if err := checkCreditsRequest(r); err != nil {
		return api.TenantCreditsChange{}, err
	}
	warnings, wait, err := s.commit(ctx, change{
		tenant:        name,
		TenantOptions: o,
		fill:          func(d *draft) error { return d.setCredits(name, r) },
	})
	if err != nil {
		return api.TenantCreditsChange{}, err
	}
	result := api.TenantCreditsChange{Tenant: name, Limit: r.Limit, Warnings: warnings, Wait: wait}
	if t := s.Find(name); t != nil { // it may have been removed meanwhile
		result.Credits = s.describeCredits(t, r.Limit)
	}
	if gap := s.cfg.DrawsGap(); gap != "" {
		result.Warnings = append(result.Warnings, "the balance may be too high: "+gap)
	}
	s.cfg.Log.Info().
		Str("tenant", name).
		Str("name", r.Limit).
		Int64("granted", result.Credits.Granted).
		Int64("withdrawn", result.Credits.Withdrawn).
		Str("by", o.By.Name).
		Msg("credits set")
	return result, nil
}

// describeCredits must be called without s.mu, because the books read the tenants.
func (s *Store) describeCredits(t *routetable.CompiledTenant, limit string) api.TenantCredits {
	c := t.CreditsFor(limit)
	drawn := c.Imported + s.cfg.Drawn(t.Name, limit, t.AllStoredIDs())
	return api.TenantCredits{
		Granted:   c.Granted,
		Withdrawn: c.Withdrawn,
		Drawn:     drawn,
		Balance:   c.Granted - c.Withdrawn - drawn,
	}
}

// creditsCall returns the admin call that sets the totals.
func (s *Store) creditsCall() admincalls.Call {
	name := admincalls.Path("name", "The name of the tenant.")
	return admincalls.Call{
		Pattern: "POST /v1/tenants/{name}/credits", ID: "setTenantCredits", Since: "0.11.0",
		Roles: admincalls.Write | admincalls.Tenants,
		Needs: datastate.Damaged,
		About: "Set the totals of a stored tenant's prepaid credits. The largest total wins, so calls can be " +
			"repeated and reordered. A lower total changes nothing, and gets a warning.",
		Params: append([]admincalls.Param{name}, admincalls.WaitParams()...),
		Query:  admincalls.Strict,
		Body:   api.TenantCreditsRequest{}, Result: api.TenantCreditsChange{},
		Statuses: admincalls.Statuses{
			404: "There is no such stored tenant.",
			409: "A member is too old for credits, the route table has a tenant with this name, or a bound is reached.",
			422: "Both amounts are missing, an amount is out of range, or there is no such limit with `credits`.",
			507: admincalls.DiskFull,
		},
		Audit: admincalls.NamesPath("tenant", s.has),
		Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantCreditsRequest) (any, error) {
			return s.SetCredits(r.Context(), r.PathValue("name"), ask, optionsOf(r))
		}),
	}
}

var errCredits = fmt.Errorf("expected a whole number from 0 to %d", int64(api.MaxCredits))

func isCredits(amount int64) bool { return amount >= 0 && amount <= api.MaxCredits }

func checkCreditsRequest(r api.TenantCreditsRequest) error {
	switch {
	case r.Limit == "":
		return invalid("limit", errors.New("expected the name of a limit with credits"))
	case r.Granted == nil && r.Withdrawn == nil:
		return invalid("granted", errors.New("expected the totals granted, withdrawn or both"))
	case !isCredits(orZero(r.Granted)):
		return invalid("granted", errCredits)
	case !isCredits(orZero(r.Withdrawn)):
		return invalid("withdrawn", errCredits)
	}
	return nil
}

func (d *draft) setCredits(name string, r api.TenantCreditsRequest) error {
	a, err := d.changeable(name)
	if err != nil {
		return err
	}
	if err := d.checkCanHaveCredits(name, a.ids, r.Limit); err != nil {
		return err
	}
	if !d.hasCreditLimit(r.Limit) {
		return invalid("limit", fmt.Errorf("there is no limit %q with credits: true in the route table", r.Limit))
	}
	set := func(field string, kind totalKind, amount *int64) {
		if amount == nil {
			return
		}
		if stored := d.setTotal(name, a.ids, r.Limit, kind, *amount, r.Replace); stored > *amount && !r.Replace {
			d.warn("%s stays at %d, because it is the total since the tenant's creation, and %d is lower: "+
				"to correct a mistake, use replace", field, stored, *amount)
		}
	}
	set("granted", totalGranted, r.Granted)
	set("withdrawn", totalWithdrawn, r.Withdrawn)
	return nil
}
