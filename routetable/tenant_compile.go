package routetable

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

// tenantIndex finds tenants by their identities.
type tenantIndex struct {
	headers map[string]map[string]*CompiledTenant // by lower-case header name and value
	keys    map[[32]byte]*CompiledTenant
	claims  map[string]map[string]*CompiledTenant
	sans    map[string]*CompiledTenant
	header  []string // sorted
	claim   []string
}

// TenantByAPIKey returns the tenant with the API key of this SHA-256, or nil.
func (t *Table) TenantByAPIKey(sum [32]byte) *CompiledTenant { return t.tenantBy.keys[sum] }

// TenantClaims returns the names of the claims that identify tenants, sorted.
func (t *Table) TenantClaims() []string { return t.tenantBy.claim }

// indexTenants builds the index. If two tenants share an identity, the first by name gets
// it: validation rejects this in a file, but merging edits of two nodes may cause it.
func indexTenants(tenants []*CompiledTenant) tenantIndex {
	x := tenantIndex{
		headers: map[string]map[string]*CompiledTenant{},
		keys:    map[[32]byte]*CompiledTenant{},
		claims:  map[string]map[string]*CompiledTenant{},
		sans:    map[string]*CompiledTenant{},
	}
	for _, t := range slices.Backward(tenants) {
		id := t.Spec.Identify
		if id == nil {
			continue
		}
		if id.Header != "" {
			putNested(x.headers, strings.ToLower(id.Header), id.Value, t)
		}
		for _, text := range id.APIKeySHA256 {
			if sum, err := hex.DecodeString(text); err == nil && len(sum) == 32 && !IsHashOfEmptyKey([32]byte(sum)) {
				x.keys[[32]byte(sum)] = t
			}
		}
		if id.JWTClaim != nil {
			putNested(x.claims, id.JWTClaim.Name, id.JWTClaim.Value, t)
		}
		if id.MTLSSAN != "" {
			x.sans[id.MTLSSAN] = t
		}
	}
	x.header = slices.Sorted(maps.Keys(x.headers))
	x.claim = slices.Sorted(maps.Keys(x.claims))
	return x
}

// hashesOfNothing are what a script gets if it hashes an unset variable, with printf or with echo.
var hashesOfNothing = [][32]byte{sha256.Sum256(nil), sha256.Sum256([]byte("\n"))}

// IsHashOfEmptyKey reports whether sum is the SHA-256 of an empty key or an empty line. No tenant can have such a key.
func IsHashOfEmptyKey(sum [32]byte) bool { return slices.Contains(hashesOfNothing, sum) }

func putNested(m map[string]map[string]*CompiledTenant, name, value string, t *CompiledTenant) {
	if m[name] == nil {
		m[name] = map[string]*CompiledTenant{}
	}
	m[name][value] = t
}

// NewStoredTenant returns a tenant that is stored in the mesh instead of the table. id must not be empty. An empty
// priorityKeyword leaves the priority to the route. If the keyword is unknown, the tenant is returned without a
// priority, together with an error.
func NewStoredTenant(name, id, plan, priorityKeyword string) (CompiledTenant, error) {
	t := CompiledTenant{Name: name, StoredID: id, Plan: plan}
	level, known := priority(priorityKeyword)
	if !known {
		return t, fmt.Errorf("expected %s, got %q", priorityKeywords, priorityKeyword)
	}
	t.Priority = level
	t.HasPriority = priorityKeyword != ""
	return t, nil
}

// IsStored reports whether the tenant is stored in the mesh instead of the table.
func (t *CompiledTenant) IsStored() bool { return t.StoredID != "" }

// AppendIdentity appends the text by which limits and caches know the tenant. A stored tenant shares it with no other
// tenant, even if that tenant has or had the same name.
func (t *CompiledTenant) AppendIdentity(dst []byte) []byte {
	dst = append(dst, t.Name...)
	if t.IsStored() {
		dst = append(append(dst, '#'), t.StoredID...)
	}
	return dst
}

// Tenant returns the tenant with a name, or nil.
func (t *Table) Tenant(name string) *CompiledTenant {
	i, found := slices.BinarySearchFunc(t.tenants, name, func(r *CompiledTenant, name string) int {
		return strings.Compare(r.Name, name)
	})
	if !found {
		return nil
	}
	return t.tenants[i]
}

// Plans returns the plans that the routes list, sorted.
func (t *Table) Plans() (plans []string) {
	for _, r := range t.rules {
		plans = append(plans, r.Plans...)
	}
	slices.Sort(plans)
	return slices.Compact(plans)
}

// AdmitsTenant reports whether the lists of tenants and plans admit a request. t is nil for a request without a
// tenant. Only its plan can admit a stored tenant.
func (r *CompiledRoute) AdmitsTenant(t *CompiledTenant) bool {
	switch {
	case t == nil:
		return !r.restrictsTenants()
	case t.IsStored():
		return isAmong(t.Plan, r.Plans)
	}
	return !r.restrictsTenants() || isAmong(t.Name, r.Tenants) || isAmong(t.Plan, r.Plans)
}

func (r *CompiledRoute) restrictsTenants() bool { return len(r.Tenants)+len(r.Plans) > 0 }

// The code below handles the keys cell_upstreams and plan_upstreams, by which a request's tenant chooses the upstream.

// tenantTargets has the positions in Rule.Targets of the upstreams that tenants choose.
type tenantTargets struct {
	byCell map[string]int
	byPlan map[string]int
}

// RoutesByTenant reports whether the route has cell_upstreams or plan_upstreams.
func (r *Route) RoutesByTenant() bool { return r.CellUpstreams != nil || r.PlanUpstreams != nil }

// forwards reports whether the route has a key that proxies requests.
func (r *Route) forwards() bool {
	return r.Upstream != "" || r.Split != nil || r.ByModel != nil || r.RoutesByTenant()
}

// tenantAction returns the key of a map that takes the place of upstream and split, or "".
func (r *Route) tenantAction() string {
	if r.Upstream != "" || r.Split != nil || r.ByModel != nil {
		return ""
	}
	return firstSet([]choice{{"cell_upstreams", r.CellUpstreams != nil}, {"plan_upstreams", r.PlanUpstreams != nil}})
}

// tenantUpstreams yields the field and the name of each upstream in the two maps.
func (r *Route) tenantUpstreams() iter.Seq2[string, string] {
	return func(yield func(field, name string) bool) {
		if !r.RoutesByTenant() {
			return
		}
		more := true
		for _, cell := range slices.Sorted(maps.Keys(r.CellUpstreams)) {
			more = more && yield("cell_upstreams."+cell, r.CellUpstreams[cell])
		}
		for _, plan := range slices.Sorted(maps.Keys(r.PlanUpstreams)) {
			more = more && yield("plan_upstreams."+plan, r.PlanUpstreams[plan])
		}
	}
}

// SplitTargets returns the targets of upstream or split. They come first in Targets.
func (r *CompiledRoute) SplitTargets() []Target {
	if r.RoutesByModel() {
		return nil
	}
	return r.Targets[:len(r.Targets)-len(r.byTenant.byCell)-len(r.byTenant.byPlan)]
}

// FollowsCell reports whether the cell of a tenant chooses the upstream. t may be nil.
func (r *CompiledRoute) FollowsCell(t *CompiledTenant) bool {
	return r.byTenant.byCell != nil && t != nil && t.Cell != ""
}

// TargetIndexFor returns the position in Targets of a tenant's upstream, or -1 if the route's other action applies.
// ok is false if the route has no upstream for the tenant. t may be nil.
func (r *CompiledRoute) TargetIndexFor(t *CompiledTenant) (i int, ok bool) {
	if r.byTenant.byCell == nil && r.byTenant.byPlan == nil {
		return -1, true
	}
	if r.FollowsCell(t) {
		if i, ok = r.byTenant.byCell[t.Cell]; !ok {
			return -1, false
		}
		return i, true
	}
	if t != nil {
		if i, ok = r.byTenant.byPlan[t.Plan]; ok {
			return i, true
		}
	}
	return -1, r.Weight > 0
}

// TargetsFor returns the targets that can get the requests of a tenant, which may be nil.
func (r *CompiledRoute) TargetsFor(t *CompiledTenant) []Target {
	switch i, ok := r.TargetIndexFor(t); {
	case r.RoutesByModel():
		return r.modelTargetsFor(t)
	case !ok:
		return nil
	case i >= 0:
		return r.Targets[i : i+1]
	}
	return r.SplitTargets()
}

// WhyUnserved returns why the route responds with 503 to requests of a tenant even while all endpoints work. It
// returns "" if there is no such reason.
func (r *CompiledRoute) WhyUnserved(t *CompiledTenant) string {
	if r.RoutesByModel() {
		return r.whyModelUnserved(t)
	}
	if _, ok := r.TargetIndexFor(t); !ok {
		switch {
		case r.FollowsCell(t):
			return "cell_upstreams does not list the cell " + t.Cell
		case t.Plan != "":
			return fmt.Sprintf("the route has no upstream for the plan %s without a cell that it lists", t.Plan)
		}
		return "the route has no upstream for a tenant without a plan or a cell that it lists"
	}
	for _, target := range r.TargetsFor(t) {
		switch u := target.Upstream; {
		case u.ServesRegions(t.Regions):
		case u.endpointRegions.hasUnknown:
			return fmt.Sprintf(
				"upstream %s has an endpoint without a region, so it serves no tenant with regions",
				u.Name,
			)
		default:
			return fmt.Sprintf("upstream %s has no endpoint in the regions %s", u.Name, t.Regions)
		}
	}
	return ""
}
