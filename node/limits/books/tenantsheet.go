package books

import (
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// TenantSheet is Select for one tenant.
func (b *Books) TenantSheet(month billing.Month, tenant string, peers []Peer) (*statement.Sheet, error) {
	return b.Select(month, statement.Selection{Tenant: tenant}, peers)
}
