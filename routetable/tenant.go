package routetable

// Users read the comments of the route file's types. See object.go for how to write them.

import (
	"fmt"
	"slices"
	"strings"
)

// Tenant is a customer or an application that calls your API. A tenant can have its own limits and priority, and
// routes can be restricted to certain tenants.
type Tenant struct {
	// The tenant's name, by which routes and logs refer to it.
	Name string `json:"name"`

	// How the tenant's requests are recognized. Every tenant needs this block.
	Identify *Identify `json:"identify,omitempty"`

	// The priority of the tenant's requests for load shedding.
	// Default: the route's priority.
	Priority string `json:"priority,omitempty"`

	// The limits that apply to the tenant across all routes.
	Limits *TenantLimits `json:"limits,omitempty"`

	// The name of the tenant's plan, which routes list in `plans` and limits in `plan_rates`.
	// Default: no plan.
	Plan string `json:"plan,omitempty"`

	// The name of the tenant's cell, which routes map to an upstream in `cell_upstreams`.
	// Default: no cell.
	Cell string `json:"cell,omitempty"`

	// The only regions whose endpoints may receive the tenant's requests. Without a usable endpoint there, a request
	// gets 503.
	// Allowed: up to 128 bytes, counting a comma between the names.
	// Default: all regions.
	Regions *[]string `json:"regions,omitempty"`
}

// Identify says how the requests of a tenant are recognized. Set exactly one of `header`, `api_key_sha256`,
// `jwt_claim` and `mtls_san`. Two tenants cannot have the same identity.
type Identify struct {
	// The name of a header that identifies the tenant. It requires `value`. The header counts only in requests from a
	// trusted proxy.
	Header string `json:"header,omitempty"`

	// The value that `header` must have.
	Value string `json:"value,omitempty"`

	// The SHA-256 hash of each of the tenant's API keys. With an empty list, the tenant has no valid key.
	// Allowed: 64 hexadecimal digits.
	APIKeySHA256 []string `json:"api_key_sha256,omitzero"`

	// A claim of a verified JSON Web Token, with the value that it must have.
	JWTClaim *NameValue `json:"jwt_claim,omitempty"`

	// A subject alternative name of a verified client certificate.
	MTLSSAN string `json:"mtls_san,omitempty"`
}

// TenantLimits limits the requests of a tenant across all routes and all nodes.
type TenantLimits struct {
	// The sustained rate of the tenant's requests.
	// Default: no rate limit.
	Rate *Rate `json:"rate,omitempty"`

	// The number of requests that may arrive at once. It requires `rate`, and is an error with a rate per month.
	// Allowed: at least `1`.
	// Default: the rate per second, but at least 1; N for a rate of `N/h` or `N/d`.
	Burst *int64 `json:"burst,omitempty"`

	// The maximum number of the tenant's requests in progress.
	// Allowed: `1` to `1073741824`.
	// Default: no concurrency limit.
	Concurrency int `json:"concurrency,omitempty"`

	// Makes the limits a dry run: they count the requests that they would reject, but reject none.
	Shadow bool `json:"shadow,omitempty"`
}

// NewBillingDay is the latest change of a stored tenant's billing day.
type NewBillingDay struct {
	Day         int
	From, Until int64 // the period that was running at the change, in seconds since 1970
}

// OwnQuota replaces the amounts of a monthly limit for one stored tenant.
type OwnQuota struct {
	Limit      string
	Quota      int64 // zero keeps the quota of the plan
	Overage    int64
	HasOverage bool // if false, the tenant keeps the overage of its plan
}

// Credits are the totals of a stored tenant's prepaid credits for one limit.
type Credits struct {
	Limit              string
	Granted, Withdrawn int64
	Imported           int64 // what the tenant had drawn before an import created it
}

// CreditsFor returns the tenant's credits for a limit, whose name has no plan. They are zero if it has none.
func (t *CompiledTenant) CreditsFor(limit string) Credits {
	for _, c := range t.Credits {
		if c.Limit == limit {
			return c
		}
	}
	return Credits{}
}

// AllStoredIDs returns StoredID, followed by the IDs with which other nodes have created the same tenant.
func (t *CompiledTenant) AllStoredIDs() []string {
	if t.StoredIDs == nil {
		return []string{t.StoredID}
	}
	return t.StoredIDs
}

// CountsByTenantAlone reports whether the limit has one count for each tenant.
func (r *CompiledLimit) CountsByTenantAlone() bool {
	return len(r.Key) == 1 && r.Key[0].Kind == KeyTenant
}

// HasStatements reports whether the limit has a monthly rate that counts by tenant alone in the whole mesh.
func (r *CompiledLimit) HasStatements() bool {
	return r.CountsByTenantAlone() && !r.PerNode && r.Spec.HasMonthlyRate()
}

// IsLongQuota reports whether the limit's burst takes more than a minute to refill, so that the mesh saves its counts.
func (r *CompiledLimit) IsLongQuota() bool {
	return r.N > 0 && float64(r.Burst) > 60*float64(r.N)/r.Per.Seconds()
}

// Compiled returns the compiled form of a valid limit that need not belong to a table.
func (l *Limit) Compiled() *CompiledLimit { return compileLimit(l) }

// RegionSet has the regions whose endpoints may receive a request. The zero value allows all regions.
type RegionSet struct {
	list         string // the names, separated by commas
	isRestricted bool
}

// NewRegionSet returns the set of some regions, which CheckRegions must accept. Without names, it allows all regions.
func NewRegionSet(names []string) RegionSet {
	return RegionSet{list: strings.Join(names, ","), isRestricted: len(names) > 0}
}

// CheckRegions returns an error if a tenant cannot have this list of regions.
func CheckRegions(names []string) error {
	if size := len(strings.Join(names, ",")); size > MaxName { // the bound of a text in a stored tenant
		return fmt.Errorf("expected at most %d bytes, including a comma between the names, got %d", MaxName, size)
	}
	for i, name := range names {
		if !IsName(name) {
			return fmt.Errorf("expected the name of a region, such as eu, got %q%s", name, listHint(name))
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("duplicate region %s", name)
		}
	}
	return nil
}

// IsRestricted reports whether the set excludes any region.
func (s RegionSet) IsRestricted() bool { return s.isRestricted }

// Allows reports whether a region is in the set. It does not allocate.
func (s RegionSet) Allows(region string) bool {
	if !s.isRestricted {
		return true
	}
	for rest := s.list; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, ",")
		if name == region {
			return true
		}
	}
	return false
}

// Intersect returns the regions that both sets allow, which may be none.
func (s RegionSet) Intersect(other RegionSet) RegionSet {
	switch {
	case !s.isRestricted:
		return other
	case !other.isRestricted, s == other:
		return s
	}
	both := slices.DeleteFunc(s.Names(), func(name string) bool { return !other.Allows(name) })
	return RegionSet{list: strings.Join(both, ","), isRestricted: true}
}

// Names returns the regions of a restricted set in their original order, and nil for any other set.
func (s RegionSet) Names() []string {
	if s.list == "" {
		return nil
	}
	return strings.Split(s.list, ",")
}

// String returns the names, separated by commas.
func (s RegionSet) String() string { return s.list }

// endpointRegions says where the endpoints of an upstream are.
type endpointRegions struct {
	names      []string
	hasUnknown bool // an endpoint has no region
	hasAny     bool // an endpoint set may have addresses in any region
}

func regionsOfEndpoints(endpoints []Address) (found endpointRegions) {
	for i := range endpoints {
		switch a := &endpoints[i]; {
		case a.Region != "":
			found.names = append(found.names, a.Region)
		case a.Set:
			found.hasAny = true
		default:
			found.hasUnknown = true
		}
	}
	slices.Sort(found.names)
	found.names = slices.Compact(found.names)
	return found
}

// ServesRegions reports whether the upstream can ever serve a request that must stay in some regions. An endpoint
// without a region rules that out, because the gateways of every region use it as their own.
func (s *CompiledUpstream) ServesRegions(regions RegionSet) bool {
	if !regions.isRestricted {
		return true
	}
	at := &s.endpointRegions
	return !at.hasUnknown && (at.hasAny || slices.ContainsFunc(at.names, regions.Allows))
}
