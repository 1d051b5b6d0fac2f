package routetable

import (
	"net/netip"
	"reflect"
	"slices"
)

// A guard is a setting by which a route rejects some or all of its requests, apart from limits. Its value names it in
// warnings.
type guard string

const (
	noGuard      guard = ""
	guardRefusal guard = "refusal"
	guardAuth    guard = "auth"
	guardTenants guard = "list of tenants"
	guardPlans   guard = "list of plans"
	guardAllow   guard = "allow list"
	guardDeny    guard = "deny list"
)

// isProtected reports whether r has a guard.
func (r *Route) isProtected() bool {
	hasAllow := r.Allow != nil && len(r.Allow.CIDRs) > 0
	hasDeny := r.Deny != nil && len(r.Deny.CIDRs) > 0
	needsIdentity := len(r.Auth)+len(r.Tenants)+len(r.Plans) > 0
	return r.refusesAll() || hasAllow || hasDeny || needsIdentity
}

// refusesAll reports whether r answers every request with an error.
func (r *Route) refusesAll() bool { return r.Respond != nil && r.Respond.Status >= 400 }

// missingGuard returns a guard of other that may reject a request which r admits, or noGuard. Requests and validation
// both ask this about a route that gets a request in place of another route.
func (r *CompiledRoute) missingGuard(other *CompiledRoute) guard {
	hasSameOwner := r.program == other.program // the owner of a route determines which tenants it recognizes
	switch {
	case r.Spec.refusesAll():
		return noGuard
	case other.Spec.refusesAll():
		return guardRefusal
	case len(other.Auth) > 0 && (!hasSameOwner || !r.Spec.impliesAuthOf(other.Spec)):
		return guardAuth
	case other.restrictsTenants() && (!hasSameOwner || !r.admitsOnlyTenantsOf(other)):
		if len(other.Plans) > 0 {
			return guardPlans
		}
		return guardTenants
	case len(r.Plans) > 0 && len(other.Plans) == 0 && other.acceptsAPIKeys():
		return guardAuth // the keys of stored tenants are unknown to other
	case len(other.Allow) > 0 && (len(r.Allow) == 0 || !areWithin(r.Allow, other.Allow)):
		return guardAllow
	case !areWithin(other.Deny, r.Deny):
		return guardDeny
	}
	return noGuard
}

// admitsOnlyTenantsOf reports whether the lists of other admit every tenant that the lists of r admit. Either list
// admits a request by itself, so both must be compared.
func (r *CompiledRoute) admitsOnlyTenantsOf(other *CompiledRoute) bool {
	return r.restrictsTenants() && areAmong(r.Tenants, other.Tenants) && areAmong(r.Plans, other.Plans)
}

func (r *CompiledRoute) acceptsAPIKeys() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.APIKey != nil })
}

// impliesAuthOf reports whether every request that passes the authentication of r would pass that of other.
func (r *Route) impliesAuthOf(other *Route) bool {
	count := func(methods, among []Auth) (n int) {
		for _, method := range methods {
			if slices.ContainsFunc(among, func(a Auth) bool { return reflect.DeepEqual(a, method) }) {
				n++
			}
		}
		return n
	}
	switch {
	case other.needsAllMethods():
		return r.needsAllMethods() && count(other.Auth, r.Auth) == len(other.Auth)
	case r.needsAllMethods():
		return count(r.Auth, other.Auth) > 0
	}
	return len(r.Auth) > 0 && count(r.Auth, other.Auth) == len(r.Auth)
}

// needsAllMethods reports whether a request must pass every method in r.Auth. That is always so if there is only one.
func (r *Route) needsAllMethods() bool { return r.Satisfy == "all" || len(r.Auth) == 1 }

// areAmong reports whether a sorted list has all the names.
func areAmong(names, sorted []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !isAmong(name, sorted) })
}

func isAmong(name string, sorted []string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

// maxNetworkPairs bounds the work of areWithin, which a request can cause. Longer lists must be equal.
const maxNetworkPairs = 4096

// areWithin reports whether each of the inner networks lies in one of the outer networks.
func areWithin(inner, outer []netip.Prefix) bool {
	if len(inner)*len(outer) > maxNetworkPairs {
		return slices.Equal(inner, outer)
	}
	return !slices.ContainsFunc(inner, func(network netip.Prefix) bool {
		return !slices.ContainsFunc(outer, func(o netip.Prefix) bool {
			return o.Bits() <= network.Bits() && o.Contains(network.Addr())
		})
	})
}

// sharesUpstream reports whether r and other lead to the same service.
func (r *CompiledRoute) sharesUpstream(other *CompiledRoute) bool {
	return slices.ContainsFunc(r.Targets, func(ours Target) bool {
		return slices.ContainsFunc(other.Targets, func(theirs Target) bool {
			return ours.Upstream.isSameAs(theirs.Upstream)
		})
	})
}

// isSameAs reports whether two upstreams count as one service, because they have the same name or share an endpoint as
// written. Two routes with the same URL as their upstream have such upstreams.
func (s *CompiledUpstream) isSameAs(other *CompiledUpstream) bool {
	return s.Name == other.Name || slices.ContainsFunc(s.urls, func(url string) bool {
		_, found := slices.BinarySearch(other.urls, url)
		return found
	})
}
