package observe

import (
	"errors"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable/trial"
)

// abandonedAfter is how long a client waits at least before it gives up, and not only leaves a page.
const abandonedAfter = time.Second

// countTrial counts a request that has ended for the comparison of both tables. Clients that have
// disconnected count nowhere, unless they waited in vain for a response.
func countTrial(x *exchange.Exchange, err error, took time.Duration) {
	t := x.Trial
	_, cut := exchange.IsIncomplete(err)
	isGone := errors.Is(err, exchange.ErrClientClosed) ||
		(err != nil && !cut) ||
		x.Result.Status == exchange.StatusClientClosed
	hasGivenUp := x.Result.Status == exchange.StatusClientClosed && took >= abandonedAfter
	isCompared := x.TrialBucket >= 0 && t.Counter != nil
	if !isCompared || (isGone && !hasGivenUp) {
		return
	}
	if p := x.Result.Problem; p != nil && p.Code == problem.Maintenance {
		return // both tables would seem to fail alike, although neither was tried
	}
	r := trial.Request{Bucket: x.TrialBucket, Latency: comparableLatency(x), RequestID: x.RequestID}
	switch {
	case cut || hasGivenUp || x.Result.IsServerError():
		r.Outcome = trial.Failed
	case x.Result.Status >= 400 || x.Result.GRPCStatus > grpc.Canceled:
		r.Outcome = trial.Refused
	}
	if x.Route != nil {
		r.Route = x.Route.Name
	}
	if r.Outcome != "" {
		r.Error = errorName(x, err)
		if r.Error == "" {
			r.Error = strconv.Itoa(x.Result.Status)
		}
	}
	t.Counter.Add(&r)
}

// comparableLatency returns the time until the response head, because bodies differ. It is zero unless the response
// comes from upstreams. The two tables have different caches, so a request counts only if it would have reached the
// upstream with either table.
func comparableLatency(x *exchange.Exchange) time.Duration {
	attempts := x.Scratch.Attempts
	if len(attempts) == 0 || x.Result.WasCached {
		return 0
	}
	last := &attempts[len(attempts)-1]
	if x.Result.Cache != "" && last.Status != x.Result.Status { // the cache has answered in place of the upstream
		return 0
	}
	return last.After + last.Took
}
