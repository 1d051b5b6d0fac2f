package combinations

import (
	"maps"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// This file has the entries by which a tenant chooses its upstream and its regions.

// cat's tenants are in a cell that no route lists, and may use only the region us, which has no endpoints.
const cat = "user-cat"

const rulePlacement = "no service outside a tenant's cell and regions gets its request"

// placementOf returns the cell and the regions of a user's tenants.
func placementOf(user string) (cell string, regions []string) {
	switch user {
	case bob:
		return "c1", []string{"eu"}
	case cat:
		return "moving", []string{"us"}
	}
	return "c1", nil
}

func placements() []*entry {
	reachesOwnUpstream := func(p *probe) {
		x := p.get("private")
		p.call(x)
		p.logged(x, "the tenant's upstream", func(line logLine) bool { return line.Upstream == p.id+".b" })
	}
	return []*entry{{
		Name:        "cell",
		Route:       `{plans: [pro], upstream: decoy, cell_upstreams: {c1: $UPSTREAM2, c2: decoy}}`,
		Credentials: asTenant,
		Effect: func(p *probe) {
			reachesOwnUpstream(p)
			x := p.send(p.requestOf(cat, "private"))
			p.header(x, "x-meshgw-error", "no_upstream_for_tenant")
			p.excluded(x)
		},
	}, {
		Name:        "plan-upstream",
		Route:       `{plans: [pro], upstream: decoy, plan_upstreams: {pro: $UPSTREAM2}}`,
		Credentials: asTenant,
		Effect:      reachesOwnUpstream,
	}, {
		Name:        "tenant-regions",
		Route:       `plans: [pro]`,
		Credentials: asTenant,
		Effect:      staysInRegions,
	}}
}

func staysInRegions(p *probe) {
	p.admitted(p.send(p.requestOf(bob, "private")))
	user := cat
	if p.leftOut {
		user = ann // the regions belong to the tenant instead of the route
	}
	x := p.send(p.requestOf(user, "private"))
	if p.isProxied() {
		p.rejected(x, http.StatusServiceUnavailable)
	}
	if p.uses("part") {
		p.send(p.requestOf(user, "").at("/gathered"))
	}
}

// checkPlacement checks what the services have recorded about x.
func (p *probe) checkPlacement(x *exchange) {
	forbidden := []string{decoy}
	hasRegions := p.uses("tenant-regions") && !p.leftOut
	switch {
	case hasRegions && x.user == cat:
		forbidden = append(forbidden, application, mirror, errorPages)
	case hasRegions && x.user == bob, p.has("cell_upstreams"):
		forbidden = append(forbidden, mirror)
	}
	if calls := p.mesh.services.callsTo(x.ID, forbidden...); len(calls) > 0 {
		p.report(rulePlacement, x, "the %s got %s", calls[0].Service, calls[0].Target)
	}
}

// expectsMirroring reports whether the route copies the requests of ann, which it must not do if her cell decides.
func (p *probe) expectsMirroring() bool {
	return !p.uses("cell")
}

// withPlacementConfirmed returns a route whose services may get the requests of every cell and region. The tenants
// with cells and regions use all routes, so a node would otherwise refuse many of them.
func withPlacementConfirmed(route object) object {
	route = maps.Clone(route)
	ignored, _ := route["ignore_warnings"].([]any)
	route["ignore_warnings"] = slices.Concat(ignored, []any{routetable.WarnIgnoresCells, routetable.WarnAuthServiceRegion})
	return route
}

// getsPageUnlessRegionsAreUnknown sends a request that is rejected before its credentials are read. If they could be
// those of a tenant with regions, the upstream of the error pages must not get the request.
func getsPageUnlessRegionsAreUnknown(p *probe) {
	x := p.send(p.request("echo").tooLarge())
	if p.has("auth") && len(p.mesh.services.callsTo(x.ID, errorPages)) == 0 {
		p.header(x, "x-meshgw-error", "too_large")
		return
	}
	p.contains(x, "page for 413")
}
