package usage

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
	// Service is the service by which nodes ask each other for a tenant's usage. The request is the tenant's
	// name, and the response is a JSON api.TenantUsage.
	Service = "tenant-usage"

	// tenantUsageTimeout is short, because a customer may be waiting. A count that only a silent node knows is left out.
	tenantUsageTimeout = 2 * time.Second
)

// tenantUsage returns what a tenant of either kind has used of its quotas. Errors are *api.Problem.
func (a Admin) tenantUsage(ctx context.Context, name string) (api.TenantUsage, error) {
	usage, err := a.knownTenantUsage(name)
	if err != nil || !usage.NeedsHomes() {
		return usage.TenantUsage, err
	}
	ctx, cancel := context.WithTimeout(ctx, tenantUsageTimeout)
	defer cancel()
	answers, _ := calls.Decode[api.TenantUsage](a.CallLive(ctx, Service, []byte(name)))
	for _, answer := range answers {
		usage.Add(answer.Value)
	}
	return usage.TenantUsage, nil
}

// Serve answers a call of Service.
func (a Admin) Serve(name []byte) ([]byte, error) {
	usage, err := a.knownTenantUsage(string(name))
	if err != nil {
		return nil, err
	}
	return json.Marshal(usage.TenantUsage)
}

// knownTenantUsage returns a tenant's usage without asking other nodes.
func (a Admin) knownTenantUsage(name string) (limits.TenantUsage, error) {
	tenant := a.Limits.FindTenant(name)
	if tenant == nil {
		return limits.TenantUsage{}, unknownTenant(name)
	}
	return a.Limits.Limiter.TenantUsage(a.Limits.Table(), tenant), nil
}

func unknownTenant(name string) error {
	return api.NewProblem(http.StatusNotFound, "there is no tenant %q", name)
}
