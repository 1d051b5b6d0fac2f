package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/cachespec"
	"github.com/meshgw/meshgw/routetable/check"
)

// cache checks how a route's cache fits its other keys.
func (v *validator) cache(r *Route) {
	if r.Cache == nil {
		return
	}
	if !r.forwards() {
		v.errorf("cache", "needs upstream or split, because only the responses of upstreams are stored")
	}
	isClaim := func(s string) bool { return strings.HasPrefix(s, cachespec.PerClaim+":") }
	if i := slices.IndexFunc(r.Cache.Per, isClaim); i >= 0 && !r.suppliesClaims() {
		v.warnf(
			warnNoClaims,
			check.Element("cache.per", i),
			"the claim is always missing, because the route verifies no claims: add auth with jwt, login or introspect",
		)
	}
}
