// Package observe writes the access log, metrics and records of requests that have ended.
package observe

import (
	"bytes"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/quota"
)

// Recorder writes the access log, metrics and records of requests.
type Recorder struct {
	Region          string // this node's region
	Selection       AccessLog
	AccessLog       zerolog.Logger
	Requests        *telemetry.Ring         // see dataplane.Config.Requests
	Traced          func(*telemetry.Record) // see dataplane.Config.Traced
	Traffic         *telemetry.Traffic
	Metrics         *metrics.Requests
	UnroutedTraffic *telemetry.Series
	Table           *atomic.Pointer[live.Table]
}

// Observe counts, logs and records a request that has ended.
func (rec *Recorder) Observe(x *exchange.Exchange, now time.Time, err error) {
	if isGatewayProbe(x) {
		return
	}
	took := now.Sub(x.Start)
	latency := took - x.Attempt.Relayed
	failed := hasFailed(x, err)
	// Logs, traces and records also keep the errors that are no failures, such as rejections and maintenance.
	isBroken := failed || err != nil || x.Result.AccessEnded || x.Result.IsServerError()
	hasError := isBroken || x.Result.Problem != nil
	slow := latency >= rec.Selection.Slow
	if rec.Selection.selects(hasError, slow) && (hasError || !isSkipped(x)) {
		rec.writeAccessLine(x, err, took)
	}
	traced := rec.Traced != nil && (x.Trace.Sampled || isBroken)
	if traced || rec.Requests != nil {
		rec.record(x, err, took)
		x.Scratch.Record.Failed = failed
	}
	if traced {
		addTargets(&x.Scratch.Record, x)
		rec.Traced(&x.Scratch.Record)
	}
	if rec.Requests != nil {
		rec.Requests.Put(&x.Scratch.Record, hasError || slow)
	}
	if x.Link {
		return // the gateway that received it from the client counts it
	}
	series := rec.Metrics.Unrouted
	traffic := rec.UnroutedTraffic
	if x.Route != nil {
		series = x.Route.NoUpstreamSeries
		traffic = x.Route.Traffic
	}
	if x.Trial != nil {
		countTrial(x, err, took)
	}
	traffic.AddRequest(counted(x, latency, failed))
	if x.Target != nil {
		region := rec.Region
		if x.Attempt.Endpoint != nil {
			region = x.Attempt.Endpoint.State.Region()
		}
		series = x.Target.Series.ForRegion(region)
		if region != rec.Region {
			rec.Metrics.Failovers.WithLabelValues(x.Target.Upstream.Name, rec.Region, region).Inc()
			rec.Traffic.AddElsewhere(region)
		}
	}
	series.Count(x.Result.Status)
	if x.GRPC {
		rec.Metrics.Calls.WithLabelValues(series.Labels[0], series.Labels[1], x.Result.GRPCStatus.String()).Inc()
	}
	durations := series.Durations()
	var traceID []byte
	if traced || rec.Traced == nil { // if tracing is on, only requests with a trace become exemplars
		traceID = x.Trace.ID[:]
	}
	durations.Observe(now, latency, traceID, x.RequestID)
	if x.Attempt.Duration > 0 {
		durations.Upstream.Observe(x.Attempt.Duration)
	}
}

// counted returns what the rates and the doctor count of a request.
func counted(x *exchange.Exchange, latency time.Duration, failed bool) telemetry.Request {
	r := telemetry.Request{
		Took:     latency,
		Failed:   failed,
		Status:   x.Result.Status,
		In:       x.Result.BytesIn,
		Out:      x.Result.BytesOut,
		Rejected: isRejected(x),
		OnTrial:  x.Trial != nil && x.Table == x.Trial.Live,
		Waited:   upstreamWait(x),
	}
	r.Excused = (r.Rejected || x.Result.IsServerError()) && isAsConfigured(x)
	if isAbandoned(x) {
		r.Status = 0 // as 499, it would also count among the client errors
	}
	return r
}

// isGatewayProbe reports whether x is the "OPTIONS *" with which another gateway finds out whether this one responds.
// It is rejected because it has no path, but nothing has gone wrong.
func isGatewayProbe(x *exchange.Exchange) bool {
	return x.Link && len(x.Path) == 0 && string(x.Method) == "OPTIONS"
}

// errorName returns the error of a request as users see it; empty if there was none.
func errorName(x *exchange.Exchange, err error) string {
	if x.Result.AccessEnded { // the abort looks like a disconnect to the rest of the exchange
		return accessEndedCode
	}
	if err == nil && x.Result.Problem == nil {
		return ""
	}
	_, cut := exchange.IsIncomplete(err)
	switch {
	case errors.Is(err, exchange.ErrClientClosed):
		return clientClosedCode
	case x.Result.Problem != nil:
		return x.Result.Problem.Code.String()
	case cut:
		return problem.UpstreamReset.String()
	case err != nil:
		return clientClosedCode
	}
	return ""
}

// rejectingLimit returns the name of the limit that has rejected the request, or an empty string.
func rejectingLimit(x *exchange.Exchange) string {
	if d := &x.LimitDecision; d.Limit != nil && d.Verdict != quota.Allow {
		return d.Limit.Name
	}
	return ""
}

// clientClosedCode is the error of a request whose client disconnected before the end of the
// response.
const clientClosedCode = "client_gone"

// accessEndedCode is the error of a request that the node has closed after a logout, or because its tenant has lost
// access.
const accessEndedCode = "access_ended"

// record fills in the record of a request for dataplane.Config.Requests and for tracing.
func (rec *Recorder) record(x *exchange.Exchange, err error, took time.Duration) {
	r := &x.Scratch.Record
	// A composite literal would be built on the stack first, and the stack of every connection's
	// goroutine would stay twice as large.
	*r = telemetry.Record{}
	r.Start = x.Start
	r.RequestID = x.RequestID
	r.TraceID = x.Trace.ID[:]
	r.ParentID = x.Trace.Parent
	r.Protocol = x.Protocol
	r.Listener = x.Listener
	r.Secure = x.HTTPS
	r.Method = x.Method
	r.Host = x.Host
	r.Path = x.Path
	r.Client = x.Client
	r.Version = rec.Table.Load().Compiled.Version()
	r.Priority = x.Priority.String()
	r.Attempts = x.Scratch.Attempts
	if x.Trial != nil {
		r.OnTrial = x.Table == x.Trial.Live
	}
	r.Status = x.Result.Status
	r.GRPCStatus = x.Result.GRPCStatus.String()
	r.Error = errorName(x, err)
	r.In = x.Result.BytesIn
	r.Out = x.Result.BytesOut
	r.Took = took
	r.LimitWait = x.LimitWait
	r.Cache = x.Result.Cache
	switch {
	case x.Forwarded != nil:
		r.FromNode = x.Forwarded.Node
		r.FromRegion = x.Forwarded.Region
		r.Route = x.Forwarded.Route
	case x.Route != nil:
		r.Route = message.UnsafeBytes(x.Route.Name)
	}
	if x.Target != nil {
		r.Upstream = x.Target.Upstream.Name
	}
	r.Tenant = tenantName(x)
	r.KeyName = x.APIKey.Name
	r.KeyExpired = x.APIKey.Expired
	r.Limit = rejectingLimit(x)
	if x.Result.Problem != nil {
		r.Detail = x.Result.Problem.Detail
	}
	if isAbandoned(x) {
		r.Detail = "The client gave up waiting for a response."
	}
}

// addTargets adds what only spans have: the span's ID, the client's target, and that of the last attempt.
func addTargets(r *telemetry.Record, x *exchange.Exchange) {
	r.Authority = x.Authority
	r.Query = x.Query
	r.SpanID = x.Trace.ServerSpan
	if len(r.Attempts) > 0 {
		line, _, _ := bytes.Cut(x.Scratch.Request, []byte(" HTTP/1.1\r\n"))
		_, r.Target, _ = bytes.Cut(line, []byte{' '})
	}
}
