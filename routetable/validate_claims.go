package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// claimHeaders warns about claims in the headers or the rewrite of a route whose requests never have claims.
func (v *validator) claimHeaders(r *Route) {
	if r.suppliesClaims() {
		return
	}
	warn := func(field, claim string) bool {
		v.warnf(
			warnNoClaims,
			field,
			"${claim.%s} is always empty, because the route verifies no claims: add auth with jwt, login or introspect",
			claim,
		)
		return true
	}
	r.claimsInHeaders(warn)
	r.claimsInRewrite(warn)
}

// claimLimits warns about limits that count by a claim on routes whose requests never have claims.
func (v *validator) claimLimits(all Objects) {
	byClaim := map[string]bool{}
	for _, l := range all.Limits {
		byClaim[l.Name] = slices.ContainsFunc(l.Key, func(key string) bool { return strings.HasPrefix(key, claimKey) })
	}
	for i, r := range all.Routes {
		for j, name := range r.Limits {
			if byClaim[name] && !r.suppliesClaims() {
				v.at("routes", i, r)
				v.warnf(
					warnNoClaims,
					check.Element("limits", j),
					"limit %q counts by a claim, but the route verifies no claims, so its users share one count: add auth with jwt, login or introspect",
					name,
				)
			}
		}
	}
}

// claimHashes warns about upstreams that hash a claim on routes whose requests never have claims.
func (v *validator) claimHashes(all Objects) {
	byClaim := map[string]bool{}
	for _, u := range all.Upstreams {
		if u.Balance != nil && u.Balance.Hash != nil && u.Balance.Hash.Claim != "" {
			byClaim[u.Name] = true
		}
	}
	if len(byClaim) == 0 {
		return
	}
	for i, r := range all.Routes {
		for field, name := range r.allUpstreams() {
			if byClaim[name] && !r.suppliesClaims() {
				v.at("routes", i, r)
				v.warnf(
					warnNoClaims,
					field,
					"upstream %q hashes a claim, but the route verifies no claims, so its requests are spread at random: add auth with jwt, login or introspect",
					name,
				)
			}
		}
	}
}
