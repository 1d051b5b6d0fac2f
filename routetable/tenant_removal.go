package routetable

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// This file says which changes take something away from a client. Such a change must never be delayed or reverted as
// a side effect of something else.

// ParseTenant parses the JSON content of an object. It returns nil for a deleted object, and for other kinds.
func ParseTenant(kind string, content []byte) *Tenant {
	t := new(Tenant)
	if kind != KindTenant || json.Unmarshal(content, t) != nil {
		return nil
	}
	return t
}

// LossIn describes what the tenant loses if next replaces it, such as "loses an API key". It returns "" if the tenant
// loses nothing. t is nil for a new tenant, and next is nil for a removed tenant.
func (t *Tenant) LossIn(next *Tenant) string {
	switch {
	case t == nil:
		return ""
	case next == nil:
		return "is removed"
	case !t.HasIdentityOf(next):
		return "gets another identity"
	case t.Cell != next.Cell:
		return "changes its cell"
	case !t.HasRegionsOf(next):
		return "changes its regions"
	}
	kept := next.Keys()
	for sum := range t.Keys() {
		if !kept[sum] {
			return "loses an API key"
		}
	}
	return ""
}

// HasAccessOf reports whether both tenants have the same keys, identity, cell and regions.
func (t *Tenant) HasAccessOf(other *Tenant) bool {
	return t.LossIn(other) == "" && other.LossIn(t) == ""
}

// WithAccessOf returns a copy of t that has the keys, the identity, the cell and the regions of other. It returns nil
// if other is nil.
func (t *Tenant) WithAccessOf(other *Tenant) *Tenant {
	if other == nil {
		return nil
	}
	changed := *t
	changed.Identify = other.Identify
	changed.Cell = other.Cell
	changed.Regions = other.Regions
	return &changed
}

// Keys returns the hashes of the tenant's API keys, in lower case. t may be nil.
func (t *Tenant) Keys() map[string]bool {
	keys := map[string]bool{}
	if t != nil && t.Identify != nil {
		for _, sum := range t.Identify.APIKeySHA256 {
			keys[strings.ToLower(sum)] = true
		}
	}
	return keys
}

// HasIdentityOf reports whether the same header, claim or certificate identifies both tenants, or API keys identify
// both. It does not compare the keys.
func (t *Tenant) HasIdentityOf(other *Tenant) bool {
	withoutKeys := func(id *Identify) Identify {
		rest := valueOr(id, Identify{})
		rest.APIKeySHA256 = nil
		rest.Header = strings.ToLower(rest.Header)
		return rest
	}
	return reflect.DeepEqual(withoutKeys(t.Identify), withoutKeys(other.Identify))
}

// HasRegionsOf reports whether both tenants have the same regions, in any order.
func (t *Tenant) HasRegionsOf(other *Tenant) bool {
	sorted := func(regions *[]string) []string { return slices.Sorted(slices.Values(valueOr(regions, nil))) }
	return slices.Equal(sorted(t.Regions), sorted(other.Regions))
}

// NoRegions returns the set that allows no region.
func NoRegions() RegionSet { return RegionSet{isRestricted: true} }

// Covers reports whether s allows every region that other allows.
func (s RegionSet) Covers(other RegionSet) bool {
	if !s.isRestricted || s == other {
		return true
	}
	return other.isRestricted && !slices.ContainsFunc(other.Names(), func(name string) bool { return !s.Allows(name) })
}

// MayRestrict reports whether the route may reject a request that before admits, or sends a cell's tenants elsewhere.
// before is an earlier version of the route, or nil. When in doubt, the result is true.
func (r *Route) MayRestrict(before *Route) bool {
	if before == nil {
		return r.isProtected()
	}
	if r.ByModel != nil && !reflect.DeepEqual(r.ByModel, before.ByModel) {
		return true
	}
	if r.CellUpstreams != nil && before.CellUpstreams == nil {
		return true
	}
	for cell, upstream := range before.CellUpstreams {
		if r.CellUpstreams[cell] != upstream {
			return true
		}
	}
	return r.isProtected() && !reflect.DeepEqual(r.guardsAndConditions(), before.guardsAndConditions())
}

// guardsAndConditions returns the keys that decide which requests the route gets and admits, for comparison.
func (r *Route) guardsAndConditions() []any {
	var keys map[string]json.RawMessage
	data, _ := json.Marshal(r)      // a route can always be encoded
	_ = json.Unmarshal(data, &keys) // and it is an object
	maps.DeleteFunc(keys, func(key string, _ json.RawMessage) bool { return !isConditionKey(key) })
	return []any{keys, r.refusesAll(), r.Auth, r.Satisfy, r.Tenants, r.Plans, r.Allow, r.Deny}
}

// The names by which a route's ignore_warnings confirms that its service is rightly placed. Package placement finds
// these cases, because they depend on the stored tenants.
const (
	WarnIgnoresCells      = "ignores-cells"
	WarnAuthServiceRegion = "auth-service-region"
)
