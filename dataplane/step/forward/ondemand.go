package forward

import (
	"errors"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// awaitFirst is awaitStart for a request that has found no endpoint to begin with. If it returns nil, it has rejected the
// request.
func (fw *Forwarder) awaitFirst(x *exchange.Exchange) *endpoint.Endpoint {
	f := new(notSent.because(noEndpointFor(x)))
	e := fw.awaitStart(x, f)
	if e == nil {
		x.Result.Reject(f.Error)
	}
	return e
}

// awaitStart waits until an upstream that is started on demand or restarts takes requests, and returns an endpoint. f is why the
// request has found no endpoint so far. The result is nil if the request does not wait, or waits in vain. f then has
// the reason.
func (fw *Forwarder) awaitStart(x *exchange.Exchange, f *record) *endpoint.Endpoint {
	if x.Target.Upstream.Protocol == routetable.TCP {
		return fw.pickAfterEdit(x, f)
	}
	if x.Target.Upstream.OnDemand == nil {
		return fw.awaitRestart(x, f)
	}
	if !f.foundNone() || x.Forwarded != nil || !x.HasBodyForRetry() {
		return nil
	}
	if runsOnlyElsewhere(x) {
		return nil
	}
	return fw.awaitEndpoint(x, f, x.Target.Upstream.OnDemand.Wait)
}

// awaitEndpoint is awaitStart for a request that may wait. All its waits together take at most wait.
func (fw *Forwarder) awaitEndpoint(x *exchange.Exchange, f *record, wait time.Duration) *endpoint.Endpoint {
	began := time.Now()
	if x.Attempt.StartBy.IsZero() {
		x.Attempt.StartBy = began.Add(wait)
	}
	x.Disconnect.Start(fw.Pauses.Now())
	defer x.Disconnect.Stop()
	failed := began
	if x.Attempt.Count == 0 {
		failed = x.Start // the gate may have opened since the request found it closed
	}
	for {
		f.Error = fw.awaitGate(x, failed)
		if f.Code != problem.NoError || f.Status == exchange.StatusClientClosed { // that error has no code
			markIfAbandoned(x)
			return nil
		}
		if !fw.followUpstream(x) {
			f.Error = problem.Error{
				Code:   problem.NoHealthyUpstream,
				Detail: "The upstream was removed from the route table while the request waited for it.",
			}
			return nil
		}
		failed = time.Now()
		x.StartOver()
		if e, err := fw.pick(x, failed); err == nil {
			if x.Attempt.Timeout > 0 {
				x.Attempt.Timeout += failed.Sub(began) // the timeouts are for running services
			}
			return e
		}
		u := x.Target.Upstream
		hasGate := u.OnDemand != nil || u.RestartWait != 0
		if !hasGate || runsOnlyElsewhere(x) {
			f.Error = noEndpointFor(x)
			return nil
		}
	}
}

// awaitGate waits at the gate of the request's upstream, where the request found no endpoint at failed. It returns the
// zero Error once the gate is open.
func (fw *Forwarder) awaitGate(x *exchange.Exchange, failed time.Time) problem.Error {
	u := x.Target.Upstream
	now := time.Now()
	gate := u.Shared.WaitingRoom
	by := x.Attempt.StartBy
	if gate.Close(now, failed) {
		if current := nextVersion(fw.Table.Load(), x); current != nil {
			fw.Regions.ProbeStart(now, current, false)
		}
	}
	if grace := gate.GraceUntil(); grace.After(by) && x.Attempt.Count == 0 && now.Before(by.Add(maxOverdue)) {
		by = grace // with a wait of 0s, a service that runs must still get the request
	}
	by = exchange.Earlier(by, x.GRPCDeadline)
	if !now.Before(by) && (gate.IsClosed() || now.After(by.Add(maxOverdue))) {
		return notStarted(u)
	}
	if err := gate.Wait(u.MaxPending, x, by, x.Disconnect.Done); err != nil {
		return fw.waitedInVain(x, err)
	}
	return problem.Error{}
}

// maxOverdue is how long after the end of its wait a request may still pass a gate that opens and closes repeatedly.
const maxOverdue = 100 * time.Millisecond

// followUpstream gives a request the current version of its upstream, whose endpoints or settings may have changed
// while the request waited. It returns false if the upstream was removed.
func (fw *Forwarder) followUpstream(x *exchange.Exchange) bool {
	u := nextVersion(fw.Table.Load(), x)
	if u != nil && u != x.Target.Upstream {
		fw.retarget(x, u)
	}
	return u != nil
}

// nextVersion returns the upstream of a waiting request in table, even if it has another name there. The result is nil
// if the upstream was removed.
func nextVersion(table *live.Table, x *exchange.Exchange) *live.Upstream {
	old := x.Target.Upstream
	if u := table.Successor(old); u != nil {
		return u
	}
	if old.OnDemand == nil {
		return table.Renamed(old)
	}
	// An on-demand upstream has a new state under a new name.
	if rule := table.Compiled.CompiledRoute(x.Route.Name); rule == nil || !rule.HasInterchangeableTargets() {
		return nil
	}
	return renamedUpstream(table, x)
}

// retarget sends a request to u instead of the upstream of its target.
func (fw *Forwarder) retarget(x *exchange.Exchange, u *live.Upstream) {
	target := *x.Target
	target.Upstream = u
	target.Series = slices.Clip(target.Series)
	for _, e := range u.Endpoints {
		if region := e.State.Region(); target.Series.ForRegion(region) == nil {
			target.Series = append(target.Series, fw.Metrics.Series(x.Route.Name, u.Name, region))
		}
	}
	x.StickyEndpoint = fw.sessionEndpoint(x, u)
	x.Target = &target
}

// foundNone reports whether the request has reached no endpoint, because none takes connections.
func (r *record) foundNone() bool {
	if r.wasSent() || meanings[r.ending].exhausted != "" {
		return false
	}
	return r.retryReason == routetable.RetryConnectFailure ||
		r.Code == problem.NoHealthyUpstream ||
		r.Code == problem.CircuitOpen
}

func (fw *Forwarder) waitedInVain(x *exchange.Exchange, err error) problem.Error {
	switch {
	case errors.Is(err, upstream.ErrCanceled):
		return exchange.ClientClosed()
	case errors.Is(err, upstream.ErrPendingFull):
		fw.Metrics.Shed.WithLabelValues(x.Priority.String(), "pending_full").Inc()
		return problem.Error{Code: problem.PendingFull, Detail: "Too many requests wait for the upstream to start."}
	}
	return notStarted(x.Target.Upstream)
}

// notStarted is the error of a request that has waited long enough.
func notStarted(u *live.Upstream) problem.Error {
	if u.OnDemand == nil {
		return noEndpoint(u)
	}
	detail := "The upstream is being started."
	if u.OnDemand.Wait > 0 {
		detail = "The upstream did not start within " + u.OnDemand.Wait.String() + "."
	}
	if cause := u.Shared.WaitingRoom.Status(time.Now()).Cause; cause != "" {
		detail += " The call that starts it failed: " + cause + "."
	}
	return problem.Error{Code: problem.NoHealthyUpstream, Detail: detail}
}
