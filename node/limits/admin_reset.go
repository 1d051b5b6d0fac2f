package limits

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// ResetLimit gives one client its whole quota of a rate or a cost again, on all nodes. Errors are *api.Problem.
func (a Admin) ResetLimit(ctx context.Context, r api.LimitResetRequest, by string) (api.LimitReset, error) {
	tenant := a.FindTenant(r.Subject["tenant"])
	if name := r.Subject["tenant"]; name != "" && tenant == nil {
		return api.LimitReset{}, api.NewProblem(http.StatusNotFound, "there is no tenant %q", name)
	}
	rule, err := findRate(a.Table(), tenant, r)
	if err != nil {
		return api.LimitReset{}, err
	}
	key, err := a.keyToReset(ctx, rule, tenant, r)
	if err != nil {
		return api.LimitReset{}, err
	}
	hash, err := a.Limiter.Reset(RateOf(rule), key)
	if err != nil {
		return api.LimitReset{}, saved.Problem("limit "+rule.Name, err)
	}
	a.Log.Info().Str("name", rule.Name).Str("key", hash).Str("by", by).Msg("quota reset")
	return api.LimitReset{Limit: rule.Name, Key: hash}, nil
}

// findRate returns the limit that counts the requests of the client in r, whose tenant may be nil.
func findRate(
	table *routetable.Table,
	tenant *routetable.CompiledTenant,
	r api.LimitResetRequest,
) (*routetable.CompiledLimit, error) {
	byName := map[string]*routetable.CompiledLimit{}
	for _, rule := range table.Limits() {
		byName[rule.Name] = rule.For(tenant)
		for _, own := range rule.OwnRates() {
			byName[own.Name] = own
		}
	}
	for _, t := range table.Tenants() {
		name := live.TenantLimit(t.Name)
		byName[name] = &routetable.CompiledLimit{Name: name, N: t.N, Per: t.Per, Spec: &routetable.Limit{}}
	}
	switch rule := byName[r.Limit]; {
	case rule == nil:
		return nil, api.NewProblem(
			http.StatusNotFound,
			"there is no limit %q; 'meshgw limits show' lists the limits",
			r.Limit,
		)
	case rule.N == 0:
		return nil, api.NewProblem(http.StatusUnprocessableEntity, "limit %s has no rate to reset", rule.Name)
	default:
		return rule, nil
	}
}

func (a Admin) keyToReset(
	ctx context.Context,
	rule *routetable.CompiledLimit,
	tenant *routetable.CompiledTenant,
	r api.LimitResetRequest,
) (quota.Key, error) {
	switch {
	case r.Key != "" && len(r.Subject) > 0:
		return 0, api.NewProblem(
			http.StatusUnprocessableEntity,
			"name the client either by its subject or by the hash of its key",
		)
	case r.Key != "":
		return a.findListedKey(ctx, rule.Name, r.Key)
	case rule.Spec.Descriptor != nil:
		return 0, api.NewProblem(
			http.StatusUnprocessableEntity,
			"limit %s counts Envoy's descriptors: give the hash of the key, which 'meshgw limits show' lists",
			rule.Name,
		)
	}
	_, key, err := a.Limiter.ClientKey(rule, tenant, r.Subject)
	if err != nil {
		return 0, api.NewProblem(http.StatusUnprocessableEntity, "limit %s: %v", rule.Name, err)
	}
	return key, nil
}

// findListedKey returns the key with a hash, if a node lists it among the rates of a limit.
func (a Admin) findListedKey(ctx context.Context, limit, hash string) (quota.Key, error) {
	key, err := strconv.ParseUint(hash, 16, 64)
	if err != nil {
		return 0, api.NewProblem(
			http.StatusUnprocessableEntity,
			"key: expected 16 hexadecimal digits, as 'meshgw limits show' lists them",
		)
	}
	for _, use := range a.Use(ctx, hash, true) {
		isWanted := func(k api.LimitKey) bool { return k.Key == hash && k.Kind == "rate" }
		if use.Name == limit && slices.ContainsFunc(use.Keys, isWanted) {
			return quota.Key(key), nil
		}
	}
	return 0, api.NewProblem(
		http.StatusNotFound,
		"limit %s has no active key with that hash; name the client by its subject instead",
		limit,
	)
}

// Calls returns the rows of this part in the table of admin calls.
func (a Admin) Calls() []admincalls.Call {
	return admincalls.Group("Status", []admincalls.Call{
		{
			Pattern: "POST /v1/limits/reset", ID: "resetLimit", Roles: admincalls.Write,
			Needs: datastate.Damaged,
			About: "Give one client its whole quota of a rate or a cost again, on all nodes.",
			Body:  api.LimitResetRequest{}, Result: api.LimitReset{},
			Statuses: admincalls.Statuses{
				404: "There is no such limit, tenant or active key.",
				422: "The limit has no rate, or the client does not fit the limit's key.",
				507: admincalls.DiskFull,
			},
			Audit: admincalls.Names("limit", func(result api.LimitReset) string { return result.Limit }),
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.LimitResetRequest) (any, error) {
				return a.ResetLimit(r.Context(), ask, r.Caller.Name)
			}),
		},
	})
}
