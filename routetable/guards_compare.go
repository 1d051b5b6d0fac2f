package routetable

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"unique"
)

// A guard is a setting by which a route rejects some or all of its requests, apart from limits. These are the names of
// the guards in messages.
const (
	noGuard      = ""
	guardRefusal = "refusal"
	guardAuth    = "auth"
	guardTenants = "list of tenants"
	guardPlans   = "list of plans"
	guardAllow   = "allow list"
	guardDeny    = "deny list"
)

// isProtected reports whether r has a guard.
func (r *Route) isProtected() bool {
	hasAllow := r.Allow != nil && len(r.Allow.CIDRs) > 0
	hasDeny := r.Deny != nil && len(r.Deny.CIDRs) > 0
	needsIdentity := len(r.Auth)+len(r.Tenants)+len(r.Plans) > 0
	return r.refusesAll() || hasAllow || hasDeny || needsIdentity
}

// AsksForLogin reports whether r may ask a person for a password, or send them to a login provider.
func (r *Route) AsksForLogin() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.Basic != nil || a.Login != nil })
}

// identifyGuards returns the value for guard.Route.Guards.
func (r *CompiledRoute) identifyGuards() unique.Handle[string] {
	if !r.Spec.isProtected() {
		return unique.Handle[string]{}
	}
	all := []any{r.program, r.Spec.refusesAll(), r.Spec.Auth, r.Spec.Satisfy, r.Tenants, r.Plans, r.Allow, r.Deny}
	text, _ := json.Marshal(all) // all these types can be encoded
	return unique.Make(string(text))
}

// refusesAll reports whether r answers every request with an error.
func (r *Route) refusesAll() bool { return r.Respond != nil && r.Respond.Status >= 400 }

// MissingGuard names a guard of other that may reject a request which r admits, or returns "". Requests and validation
// both ask this about a route that gets a request in place of another route.
func (r *CompiledRoute) MissingGuard(other *CompiledRoute) string {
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
	isImplied := func(theirs Auth) bool {
		return slices.ContainsFunc(r.Auth, func(ours Auth) bool { return ours.implies(theirs) })
	}
	isForeign := func(ours Auth) bool { return !slices.ContainsFunc(other.Auth, ours.implies) }
	switch {
	case other.needsAllMethods():
		return r.needsAllMethods() && !slices.ContainsFunc(other.Auth, func(a Auth) bool { return !isImplied(a) })
	case r.needsAllMethods():
		return slices.ContainsFunc(other.Auth, isImplied)
	}
	return len(r.Auth) > 0 && !slices.ContainsFunc(r.Auth, isForeign)
}

// implies reports whether a is the same method as other, and at least as strict about claims and scopes.
func (a Auth) implies(other Auth) bool {
	switch {
	case a.APIKey != nil && other.APIKey != nil:
		ours := *a.APIKey
		ours.Scopes = other.APIKey.Scopes
		return reflect.DeepEqual(&ours, other.APIKey) && areIn(a.APIKey.Scopes, other.APIKey.Scopes)
	case a.JWT != nil && other.JWT != nil:
		ours := *a.JWT
		ours.Require = other.JWT.Require
		return reflect.DeepEqual(&ours, other.JWT) && requiresAllOf(a.JWT.Require, other.JWT.Require)
	case a.Login != nil && other.Login != nil:
		ours, theirs := *a.Login, other.Login
		ours.Require = theirs.Require
		ours.Anyone = theirs.Anyone
		hasFewerDomains := len(ours.EmailDomains) > 0 && areIn(ours.EmailDomains, theirs.EmailDomains)
		if len(theirs.EmailDomains) == 0 || hasFewerDomains {
			ours.EmailDomains = theirs.EmailDomains
		}
		return reflect.DeepEqual(&ours, theirs) && requiresAllOf(a.Login.Require, theirs.Require)
	case a.Introspect != nil && other.Introspect != nil:
		ours, theirs := *a.Introspect, other.Introspect
		ours.Require = theirs.Require
		ours.Anyone = theirs.Anyone
		return reflect.DeepEqual(&ours, theirs) && requiresAllOf(a.Introspect.Require, theirs.Require)
	}
	return reflect.DeepEqual(a, other)
}

// requiresAllOf reports whether the claims that meet one value of the key require also meet the other.
func requiresAllOf(ours, theirs map[string][]string) bool {
	for claim, allowed := range theirs {
		if len(ours[claim]) == 0 || !areIn(ours[claim], allowed) {
			return false
		}
	}
	for claim := range ours {
		// A route that requires a claim such as typ or token_use also admits tokens of that kind.
		if theirs[claim] == nil && (strings.HasPrefix(claim, "typ") || strings.HasPrefix(claim, "token")) {
			return false
		}
	}
	return true
}

func areIn(values, list []string) bool {
	return !slices.ContainsFunc(values, func(value string) bool { return !slices.Contains(list, value) })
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

// SharesUpstream reports whether r and other lead to the same service.
func (r *CompiledRoute) SharesUpstream(other *CompiledRoute) bool {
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
