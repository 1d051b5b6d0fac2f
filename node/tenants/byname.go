package tenants

import "github.com/meshgw/meshgw/dataplane/live"

// ByName returns the tenant with a name, or nil. The data plane calls it for tenant_claim, so it takes only lookupMu.
func (x *index) ByName(name string) *live.Tenant {
	x.lookupMu.RLock()
	defer x.lookupMu.RUnlock()
	if a := x.find(name); a != nil {
		return x.tenantNow(a)
	}
	return nil
}
