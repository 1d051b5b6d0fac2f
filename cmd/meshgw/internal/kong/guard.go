package kong

import (
	"reflect"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// moreOpenThan reports whether r may accept a request that o rejects.
func (r *rule) moreOpenThan(o *rule) bool {
	switch {
	case r.closed || !reachesService(&r.to):
		return false
	case o.closed || !reachesService(&o.to):
		return true
	}
	return isMoreOpen(&r.to, &o.to)
}

// isGuarded reports whether any rule could be more open than r.
func (r *rule) isGuarded() bool {
	open := rule{action: &action{to: routetable.Route{Upstream: "any"}}}
	return open.moreOpenThan(r)
}

func reachesService(r *routetable.Route) bool { return r.Upstream != "" }

func isMoreOpen(b, a *routetable.Route) bool {
	lacksAuth := len(a.Auth) > 0 && !reflect.DeepEqual(a.Auth, b.Auth)
	hasMoreTenants := len(a.Tenants) > 0 && !isSubset(b.Tenants, a.Tenants)
	hasMorePlans := len(a.Plans) > 0 && !isSubset(b.Plans, a.Plans)
	allowsMore := a.Allow != nil && (b.Allow == nil || !isSubset(b.Allow.CIDRs, a.Allow.CIDRs))
	deniesLess := a.Deny != nil && (b.Deny == nil || !isSubset(a.Deny.CIDRs, b.Deny.CIDRs))
	lacksLimits := len(a.Limits) > 0 && !isSubset(a.Limits, b.Limits)
	if lacksAuth || hasMoreTenants || hasMorePlans || allowsMore || deniesLess || lacksLimits {
		return true
	}
	if a.MaxBody == nil || *a.MaxBody <= 0 {
		return false
	}
	return b.MaxBody == nil || *b.MaxBody == 0 || *b.MaxBody > *a.MaxBody
}

// isSubset reports whether part is a subset of whole and not empty.
func isSubset(part, whole []string) bool {
	return len(part) > 0 && !slices.ContainsFunc(part, func(s string) bool { return !slices.Contains(whole, s) })
}
