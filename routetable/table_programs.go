package routetable

import "slices"

// A program must not decide who may use the routes of others. So the tenants of a program and the CAs
// of its listeners count only for the program's own routes, and for routes that name them.

func (os *Objects) programOf(o Object) string {
	if os.ProgramOf == nil {
		return ""
	}
	return os.ProgramOf(o.ID())
}

// Program returns the name of the program that owns the route, or the empty string.
func (r *CompiledRoute) Program() string { return r.program }

// TrustsListener reports whether the client certificates that a listener has verified count for a route.
func (t *Table) TrustsListener(r *CompiledRoute, listener string) bool {
	program := t.clientCerts[listener].program
	return program == "" || program == r.program || slices.Contains(r.Spec.Listeners, listener)
}

// RouteTenants finds the tenants that one route recognizes. Its methods return nil if there is no such tenant.
type RouteTenants struct {
	table *Table
	index *tenantIndex
	rule  *CompiledRoute
}

// TenantsOf returns the tenants that a route recognizes. If r is nil, these are the tenants that no program owns.
func (t *Table) TenantsOf(r *CompiledRoute) RouteTenants { return RouteTenants{t, &t.tenantBy, r} }

// ByHeader returns the tenant that the headers name. header looks up a header by its name in lower
// case, and must return only values that can be trusted.
func (rt RouteTenants) ByHeader(header func(name string) ([]byte, bool)) *CompiledTenant {
	for _, name := range rt.index.header {
		if value, ok := header(name); ok {
			if tenant := rt.ifRecognized(rt.index.headers[name][string(value)]); tenant != nil {
				return tenant
			}
		}
	}
	return nil
}

// ByName returns the tenant with this name.
func (rt RouteTenants) ByName(name string) *CompiledTenant {
	return rt.ifRecognized(rt.table.Tenant(name))
}

// ByAPIKey returns the tenant with the API key of this SHA-256.
func (rt RouteTenants) ByAPIKey(sum [32]byte) *CompiledTenant {
	return rt.ifRecognized(rt.index.keys[sum])
}

// ByClaim returns the tenant with this claim of a verified token.
func (rt RouteTenants) ByClaim(name, value string) *CompiledTenant {
	return rt.ifRecognized(rt.index.claims[name][value])
}

// BySAN returns the tenant with this subject alternative name of a verified client certificate.
func (rt RouteTenants) BySAN(san string) *CompiledTenant { return rt.ifRecognized(rt.index.sans[san]) }

func (rt RouteTenants) ifRecognized(t *CompiledTenant) *CompiledTenant {
	if t == nil ||
		t.program == "" ||
		(rt.rule != nil && (rt.rule.program == t.program || slices.Contains(rt.rule.Tenants, t.Name))) {
		return t
	}
	return nil
}
