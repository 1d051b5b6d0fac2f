package live

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// priorityLevel returns the level of an endpoint in its balancer, which uses a level only if no lower level can take the
// request. Each backup has levels of its own, above the 16-bit priorities of SRV records.
func priorityLevel(a *routetable.Address) int {
	level := 2 * (a.Backup<<16 + a.Priority)
	if a.IsSpare {
		level++
	}
	return level
}

// IsIdleBackup reports whether e is a backup that must get no requests, because an endpoint before it works.
func (u *Upstream) IsIdleBackup(e *endpoint.Endpoint) bool {
	return e.Configured.Backup > 0 && slices.ContainsFunc(u.Endpoints, func(o *endpoint.Endpoint) bool {
		return o.Configured.Backup < e.Configured.Backup && o.State.Region() == e.State.Region() && works(o)
	})
}

// ReplaceBackup brings back the endpoints before a backup that are out of service only because another page than the
// given page has failed. It reports whether there were any. page is like failover.Outcome.Page.
func (u *Upstream) ReplaceBackup(now time.Time, backup *endpoint.Endpoint, page uint64) (isReplaced bool) {
	for _, e := range u.Endpoints {
		isBefore := e.Configured.Backup < backup.Configured.Backup && e.State.Region() == backup.State.Region()
		if isBefore && mayGetRequests(e) && e.State.ReturnForPage(now, page) {
			isReplaced = true
		}
	}
	return isReplaced
}

// isServedByBackup reports whether this node sends the requests for a region to a backup there.
func (u *Upstream) isServedByBackup(region string) bool {
	return slices.ContainsFunc(u.Endpoints, func(e *endpoint.Endpoint) bool {
		isBackupThere := e.Configured.Backup > 0 && e.State.Region() == region
		return isBackupThere && works(e) && !u.IsIdleBackup(e)
	})
}

// works reports whether an endpoint is in service or has not been checked yet, and accepted the last connection. A failed
// connection counts at once, so that requests do not fail while the breaker or the health check still collects failures.
func works(e *endpoint.Endpoint) bool {
	return mayGetRequests(e) && e.State.HasNotFailed() && !e.CannotConnect()
}

// HasHealthy reports whether at least a number of endpoints in this node's region are healthy. An endpoint that only
// waits for a request to test it counts, because a load balancer would otherwise never send that request.
func (u *Upstream) HasHealthy(now time.Time, number int) bool {
	for _, e := range u.Endpoints {
		if !e.Local || !mayGetRequests(e) {
			continue
		}
		if e.State.Usable() || e.State.State(now).Status == failover.HalfOpen {
			number--
		}
	}
	return number <= 0
}

// mayGetRequests reports whether an endpoint would get requests if it were healthy.
func mayGetRequests(e *endpoint.Endpoint) bool {
	return e.Unusable == "" && e.Sharing > 0 && e.Configured.Weight > 0
}

// WithIdleBackups returns the tried endpoints together with the idle backups. It does not modify tried.
func (u *Upstream) WithIdleBackups(tried []*failover.Endpoint) []*failover.Endpoint {
	all := tried
	for _, e := range u.Endpoints {
		if u.IsIdleBackup(e) {
			all = append(slices.Clip(all), e.State)
		}
	}
	return all
}
