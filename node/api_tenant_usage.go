package node

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/members/calls"
)

const (
	// tenantUsageService is the service by which nodes ask each other for a tenant's usage. The request is the tenant's
	// name, and the response is a JSON api.TenantUsage.
	tenantUsageService = "tenant-usage"

	// tenantUsageTimeout is short, because a customer may be waiting. A count that only a silent node knows is left out.
	tenantUsageTimeout = 2 * time.Second
)

// TenantUsage returns what a tenant of either kind has used of its quotas. Errors are *api.Problem.
func (n *Node) TenantUsage(ctx context.Context, name string) (api.TenantUsage, error) {
	usage, err := n.knownTenantUsage(name)
	if err != nil || !usage.NeedsHomes() {
		return usage.TenantUsage, err
	}
	ctx, cancel := context.WithTimeout(ctx, tenantUsageTimeout)
	defer cancel()
	answers, _ := calls.Decode[api.TenantUsage](n.calls.CallLive(ctx, tenantUsageService, []byte(name)))
	for _, a := range answers {
		usage.Add(a.Value)
	}
	return usage.TenantUsage, nil
}

func (n *Node) serveTenantUsage(name []byte) ([]byte, error) {
	usage, err := n.knownTenantUsage(string(name))
	if err != nil {
		return nil, err
	}
	return json.Marshal(usage.TenantUsage)
}

// knownTenantUsage returns a tenant's usage without asking other nodes.
func (n *Node) knownTenantUsage(name string) (limits.TenantUsage, error) {
	tenant := n.tenants.FindInService(n.routes.Table(), name)
	if tenant == nil {
		return limits.TenantUsage{}, unknownTenant(name)
	}
	return n.limiter.TenantUsage(n.routes.Table(), tenant), nil
}

func unknownTenant(name string) error {
	return api.NewProblem(http.StatusNotFound, "there is no tenant %q", name)
}
