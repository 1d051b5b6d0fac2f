package limits

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota"
)

// maxShownKeys is how many keys of a limit are shown.
const maxShownKeys = 20

// tenantPrefix is what live.TenantLimit puts before the name of a tenant.
const tenantPrefix = "tenant/"

// Usage returns those of all that have to do with asked, with their keys as this node knows them.
// asked is empty, the name of a limit, the hash of a key, a part of a key's name, or a whole value that is
// hidden in the name.
func (l *Limiter) Usage(all []api.Limit, asked string) []api.LimitUse {
	byLimit := l.keysByLimit()
	l.completeCosts(all, byLimit)
	used := []api.LimitUse{}
	forms := hiddenForms(l.Secret(), asked)
	for _, limit := range all {
		keys := byLimit[limit.Name]
		use := api.LimitUse{Limit: limit, Tracked: len(keys)}
		keys = matchingKeys(limit.Name, keys, asked, forms...)
		if keys == nil {
			continue
		}
		use.Keys = busiest(keys)
		used = append(used, use)
	}
	return used
}

// withOwnBursts sets the Burst of the keys that may use more or less than their monthly limit says. Every node knows
// these amounts, so it also completes the keys that other nodes have listed.
func (l *Limiter) withOwnBursts(uses []api.LimitUse) []api.LimitUse {
	for _, use := range uses {
		if !use.IsMonthly() {
			continue
		}
		for i := range use.Keys {
			key, err := strconv.ParseUint(use.Keys[i].Key, 16, 64)
			burst := l.state.books.BurstOf(quota.Key(key), float64(use.Burst))
			if err == nil && burst != float64(use.Burst) {
				use.Keys[i].Burst = int64(burst)
			}
		}
	}
	return uses
}

// keysByLimit returns the keys that this node uses or is the home of, by the name of their limit.
func (l *Limiter) keysByLimit() map[string][]api.LimitKey {
	byLimit := map[string][]api.LimitKey{}
	for name, k := range l.keys() {
		byLimit[name] = append(byLimit[name], k)
	}
	return byLimit
}

// matchingKeys returns the keys of a limit that match asked: all if it is empty or the limit's
// name, otherwise those with that hash, or with asked or one of its hidden forms in their name. It returns nil if asked
// has nothing to do with the limit.
func matchingKeys(limit string, keys []api.LimitKey, asked string, forms ...string) []api.LimitKey {
	all := append([]api.LimitKey{}, keys...)
	of := ""
	if tenant, ok := strings.CutPrefix(limit, tenantPrefix); ok {
		of = "tenant=" + tenant // a tenant's limit has one key, which has no name
	}
	for i := range all {
		all[i].Of = cmp.Or(all[i].Of, of)
	}
	isTenantRate := strings.HasPrefix(limit, asked+"@") // the limit for one of the tenant_rates or plan_rates of asked
	namesLimit := asked == limit || isTenantRate || asked == of
	if asked == "" || namesLimit {
		return all
	}
	all = slices.DeleteFunc(all, func(k api.LimitKey) bool {
		inName := func(text string) bool { return strings.Contains(k.Of, text) }
		return k.Key != asked && !inName(asked) && !slices.ContainsFunc(forms, inName)
	})
	if len(all) == 0 {
		return nil
	}
	return all
}

// busiest returns the keys to show, ordered by their used cost or else by their measured rate. The demand breaks ties.
func busiest(keys []api.LimitKey) []api.LimitKey {
	slices.SortFunc(keys, func(a, b api.LimitKey) int {
		return cmp.Or(
			cmp.Compare(b.Used, a.Used),
			cmp.Compare(b.Rate, a.Rate),
			cmp.Compare(demandOf(b), demandOf(a)),
			cmp.Compare(a.Key, b.Key),
			cmp.Compare(a.Region, b.Region),
		)
	})
	return append([]api.LimitKey{}, keys[:min(len(keys), maxShownKeys)]...)
}

// demandOf is the demand for a key: of the whole mesh if this node is the home, otherwise
// of this node.
func demandOf(k api.LimitKey) float64 {
	sum := 0.0
	for _, u := range k.Users {
		sum += u.Demand
	}
	return max(sum, k.Demand)
}
