package live

import (
	"time"

	"github.com/meshgw/meshgw/failover"
)

// InDoubt returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Table) InDoubt(time.Time) []string { return nil }

// Workloads returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Table) Workloads([]string) []failover.EndpointWorkload { return nil }

// TellWorkloads does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Table) TellWorkloads(time.Time, string, []failover.EndpointWorkload) {}

// DetectFrozen does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Upstream) DetectFrozen(time.Time, *RegionPlan) {}

// HasOthers reports whether u has several endpoints, or another region is available.
//
// Deprecated: use HasUsable, which also considers the state of the endpoints.
func (u *Upstream) HasOthers(plan *RegionPlan) bool {
	return len(u.Endpoints) > 1 || plan.HasOtherRegion()
}

// ReadByAll returns t.Names.
//
// Deprecated: every supported node reads all of the names.
func (t *StickyCookies) ReadByAll() []string { return t.Names }
