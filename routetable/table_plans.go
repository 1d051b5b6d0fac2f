package routetable

import (
	"fmt"
	"slices"
	"strings"
)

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
