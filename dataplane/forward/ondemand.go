package forward

import (
	"errors"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/endpoint"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/routetable"
)

// lookInterval is how often an upstream that is being started is tried.
const lookInterval = 100 * time.Millisecond

// awaitFirst is awaitStart for a request that has found no endpoint to begin with. If it returns nil, it has rejected the
// request.
func (fw *Forwarder) awaitFirst(x *exchange.Exchange) *endpoint.Endpoint {
	f := &attemptError{Error: noEndpoint(x.Target.Upstream)}
	e := fw.awaitStart(x, f)
	if e == nil {
		x.Result.Reject(f.Error)
	}
	return e
}

// awaitStart waits until an upstream that is started on demand takes requests, and returns an endpoint. f is why the request
// has found none so far. It returns nil if it does not wait, or in vain: then f has the reason.
func (fw *Forwarder) awaitStart(x *exchange.Exchange, f *attemptError) *endpoint.Endpoint {
	u := x.Target.Upstream
	if u.OnDemand == nil || !f.foundNone() || x.Forwarded != nil || x.Attempt.Upload != nil {
		return nil
	}
	began := time.Now()
	if x.Attempt.StartBy.IsZero() {
		x.Attempt.StartBy = exchange.Earlier(began.Add(u.OnDemand.Wait), x.GRPCDeadline)
	}
	x.Disconnect.Start(fw.Pauses.Now())
	defer x.Disconnect.Stop()
	gate := u.Shared.Gate
	for now, failed := began, began; ; now = time.Now() {
		if gate.Close(now, failed) {
			fw.Spawn(func() { fw.lookForEndpoint(u) })
		}
		if !now.Before(x.Attempt.StartBy) {
			f.Error = notStarted(u)
			return nil
		}
		if err := gate.Wait(u.MaxPending, x, x.Attempt.StartBy, x.Disconnect.Done); err != nil {
			f.Error = fw.waitedInVain(x, err)
			return nil
		}
		now = time.Now()
		x.Scratch.Tried, x.Attempt.Count, x.Attempt.Unsent = x.Scratch.Tried[:0], 0, 0
		if e, err := fw.pick(x, now); err == nil {
			if x.Attempt.Timeout > 0 {
				x.Attempt.Timeout += now.Sub(began) // the timeouts are for running services
			}
			return e
		}
		failed = now
	}
}

// foundNone reports whether the request has reached no endpoint, because none takes connections.
func (f *attemptError) foundNone() bool {
	return !f.sent && f.exhausted == "" && (f.retryReason == routetable.RetryConnectFailure || f.Code == problem.NoHealthyUpstream || f.Code == problem.CircuitOpen)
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
	detail := "The upstream is being started."
	if u.OnDemand.Wait > 0 {
		detail = "The upstream did not start within " + u.OnDemand.Wait.String() + "."
	}
	if cause := u.Shared.Gate.Status(time.Now()).Cause; cause != "" {
		detail += " The call that starts it failed: " + cause + "."
	}
	return problem.Error{Code: problem.NoHealthyUpstream, Detail: detail}
}

// lookForEndpoint tries the endpoints of an upstream until one takes requests, or nobody wants it any more.
func (fw *Forwarder) lookForEndpoint(u *live.Upstream) {
	gate, began := u.Shared.Gate, time.Now()
	for gate.Watch(time.Now(), fw.Draining.Load()) {
		for _, now := range fw.Table.Load().Maintained() {
			if now.Shared == u.Shared {
				u = now // its addresses may have changed
			}
		}
		var all sync.WaitGroup
		for _, e := range u.Endpoints {
			if (e.Local || u.Direct) && e.Unusable == "" && e.Address.Weight > 0 {
				all.Go(func() {
					if e.Renew(u.Check) {
						gate.Open(time.Now())
					}
				})
			}
		}
		all.Wait()
		if !gate.Status(time.Now()).Closed {
			fw.Log.Info().Str("upstream", u.Name).Dur("after_ms", time.Since(began)).Msg("upstream runs again")
			continue
		}
		time.Sleep(lookInterval)
	}
}
