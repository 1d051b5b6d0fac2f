package routetable

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// maxClaimName is the maximum length of a claim's name in bytes.
const maxClaimName = 128

// isClaimName reports whether a route file can refer to a claim by this name. Identity providers also use names
// such as cognito:groups and https://example.com/org. ":-" is rejected, because it looks like a default value.
func isClaimName(name string) bool {
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"{}=\`, r) }
	return name != "" &&
		len(name) <= maxClaimName &&
		!strings.Contains(name, ":-") &&
		!strings.ContainsFunc(name, isForbidden)
}

// suppliesClaims reports whether the method sets the claims of the requests that it accepts.
func (a *Auth) suppliesClaims() bool { return a.JWT != nil || a.Login != nil || a.Introspect != nil }

func (r *Route) suppliesClaims() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.suppliesClaims() })
}

// claimsInHeaders yields the field and the claim's name for each claim in the request headers of a route.
func (r *Route) claimsInHeaders(yield func(field, claim string) bool) {
	in := func(at string, values map[string]string) bool {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			parts, _, _ := parseTemplate(values[name], pageRequestVariables())
			for _, p := range parts {
				if p.Variable == Claim && !yield(at+"."+name, p.Text) {
					return false
				}
			}
		}
		return true
	}
	inOps := func(at string, ops *HeaderOps) bool {
		return ops == nil || (in(at+"request_headers.set", ops.Set) && in(at+"request_headers.add", ops.Add))
	}
	if !inOps("", r.RequestHeaders) {
		return
	}
	for i := range r.Split {
		if !inOps(check.Element("split", i)+".", r.Split[i].RequestHeaders) {
			return
		}
	}
	for i := range r.ErrorPages {
		if !inOps(check.Element("error_pages", i)+".", r.ErrorPages[i].RequestHeaders) {
			return
		}
	}
}

// claimsInRewrite yields the field and the claim's name for each claim in the rewrite of a route.
func (r *Route) claimsInRewrite(yield func(field, claim string) bool) {
	if r.Rewrite == nil {
		return
	}
	in := func(field, text string) bool {
		parts, _, _ := parseTemplate(text, queryVariables())
		return !slices.ContainsFunc(parts, func(p Part) bool { return p.Variable == Claim && !yield(field, p.Text) })
	}
	if in("rewrite.path_format", r.Rewrite.PathFormat) {
		in("rewrite.query", valueOr(r.Rewrite.Query, ""))
	}
}

// ClaimsInUse returns the names of the claims that the rule's request headers, rewrite, limits, load balancing and cache
// read. A name may be repeated.
func (r *CompiledRoute) ClaimsInUse() (names []string) {
	for _, claim := range r.Spec.claimsInHeaders {
		names = append(names, claim)
	}
	for _, claim := range r.Spec.claimsInRewrite {
		names = append(names, claim)
	}
	for _, t := range r.Targets {
		if claim := t.Upstream.Hash.Claim; claim != "" {
			names = append(names, claim)
		}
	}
	for _, l := range r.Limits {
		for _, part := range l.Key {
			if part.Kind == KeyClaim {
				names = append(names, part.Claim)
			}
		}
	}
	return append(names, r.Spec.Cache.Claims()...)
}

// hasClaimThatLooksLikeText reports whether version 0.3.0 would take a claim's placeholder for literal text. That
// version rejects all other claims as unknown placeholders.
func (r *Route) hasClaimThatLooksLikeText() bool {
	for _, claim := range r.claimsInHeaders {
		if !check.IsToken(claim) {
			return true
		}
	}
	return false
}
