package forward

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// This file has the rules of retries.wait. The requests wait at the same gate as those for an on-demand upstream.

// awaitRestart is awaitStart for an upstream without on_demand. A request that waits in vain keeps the error that it
// would have got at once.
func (fw *Forwarder) awaitRestart(x *exchange.Exchange, f *record) *endpoint.Endpoint {
	if !f.foundNone() || f.ending == remoteOverloaded || !fw.mayAwaitRestart(x) {
		return nil
	}
	original := f.Error
	e := fw.awaitEndpoint(x, f, x.Target.Upstream.RestartWait)
	if f.Code == problem.NoHealthyUpstream || f.Code == problem.CircuitOpen {
		f.Error = original
	}
	return e
}

// mayAwaitRestart reports whether a request waits if it finds no endpoint. The probes see only the endpoints that this
// node connects to itself.
func (fw *Forwarder) mayAwaitRestart(x *exchange.Exchange) bool {
	u := x.Target.Upstream
	if u.RestartWait == 0 || x.Forwarded != nil {
		return false
	}
	isOverdue := !x.Attempt.StartBy.IsZero() && !time.Now().Before(x.Attempt.StartBy)
	if isOverdue || x.Attempt.Seen || x.Attempt.Upload != nil {
		return false
	}
	return slices.ContainsFunc(u.Listed, func(a routetable.Address) bool {
		isLocal := a.Region == "" || a.Region == fw.Endpoints.Region
		isProbed := isLocal || (u.Direct && u.Failover)
		isAllowed := x.Regions.Allows(cmp.Or(a.Region, fw.Endpoints.Region))
		return a.Weight > 0 && isProbed && isAllowed
	})
}

// checkForRestart looks at the response of an attempt. If another region only reports that it has no endpoint either, and
// the request may wait, it discards that response.
func (fw *Forwarder) checkForRestart(x *exchange.Exchange, f *record) {
	if f.ending != remoteUnreachable || !fw.mayAwaitRestart(x) {
		return
	}
	f.Error = problem.Error{Code: remoteGatewayError(x), Detail: "No region has a usable endpoint."}
	f.result = failover.ResultRefused
	f.hasResponse = false
	fw.discardResponse(x)
}
