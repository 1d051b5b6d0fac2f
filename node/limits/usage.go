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
	query := keyQuery{asked, hiddenForms(l.Secret(), asked)}
	uses := l.selectKeys(all, query.matches)
	return slices.DeleteFunc(uses, func(u api.LimitUse) bool { return len(u.Keys) == 0 && !query.namesLimit(u.Name) })
}

// selectKeys returns all limits, each with the busiest of the keys that isSelected accepts. It never holds more than a
// few keys of a limit.
func (l *Limiter) selectKeys(all []api.Limit, isSelected func(listedKey) bool) []api.LimitUse {
	l.listMu.Lock()
	defer l.listMu.Unlock()
	uses := make([]api.LimitUse, len(all))
	byName := make(map[string]*api.LimitUse, len(all))
	for i, limit := range all {
		uses[i].Limit = limit
		byName[limit.Name] = &uses[i]
	}
	for k := range l.keys(all) {
		use := byName[k.limit]
		if use == nil {
			continue
		}
		use.Tracked++
		k.Of = cmp.Or(k.Of, subjectOfLimit(k.limit))
		if !isSelected(k) {
			continue
		}
		use.Keys = append(use.Keys, k.LimitKey)
		if len(use.Keys) == 4*maxShownKeys {
			slices.SortFunc(use.Keys, compareUse)
			use.Keys = use.Keys[:maxShownKeys]
		}
	}
	for i := range uses {
		uses[i].Keys = busiest(uses[i].Keys)
	}
	return uses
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

// subjectOfLimit returns what a tenant's own limit counts, because its one key has no name. It returns "" for any
// other limit.
func subjectOfLimit(limit string) string {
	if tenant, ok := strings.CutPrefix(limit, tenantPrefix); ok {
		return "tenant=" + tenant
	}
	return ""
}

// A keyQuery is what Usage is asked for, with its hidden forms.
type keyQuery struct {
	asked string
	forms []string
}

// namesLimit reports whether the query selects a limit with all its keys.
func (q keyQuery) namesLimit(limit string) bool {
	rest, hasPrefix := strings.CutPrefix(limit, q.asked)
	isOwnRate := strings.HasPrefix(rest, "@") // the limit for one of the tenant_rates or plan_rates
	return q.asked == "" || (hasPrefix && (rest == "" || isOwnRate)) || q.asked == subjectOfLimit(limit)
}

// matches reports whether the query names a key's limit or hash, or is in the key's name in any form.
func (q keyQuery) matches(k listedKey) bool {
	if q.namesLimit(k.limit) || k.Key == q.asked {
		return true
	}
	inName := func(text string) bool { return strings.Contains(k.Of, text) }
	return inName(q.asked) || slices.ContainsFunc(q.forms, inName)
}

// busiest returns the keys to show.
func busiest(keys []api.LimitKey) []api.LimitKey {
	slices.SortFunc(keys, compareUse)
	return append([]api.LimitKey{}, keys[:min(len(keys), maxShownKeys)]...)
}

// compareUse orders keys by their used cost, or else by their measured rate. The demand breaks ties.
func compareUse(a, b api.LimitKey) int {
	return cmp.Or(
		cmp.Compare(b.Used, a.Used),
		cmp.Compare(b.Rate, a.Rate),
		cmp.Compare(demandOf(b), demandOf(a)),
		cmp.Compare(a.Key, b.Key),
		cmp.Compare(a.Region, b.Region),
	)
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
