package forward

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

const (
	maxMirrors        = 64      // requests to one mirror that wait or are in progress; others are dropped
	maxMirrorResponse = 1 << 20 // bytes of a response that are discarded so that the connection can be reused
	mirrorTimeout     = 30 * time.Second
)

// mirror copies the request for each mirror of the rule if it is in its percentage, and sends the copies: now, or when a
// streamed body is complete. The request never waits for them.
func (fw *Forwarder) mirror(x *exchange.Exchange) {
	if x.Route.Mirror == nil ||
		x.Forwarded != nil ||
		x.Upgrade != nil ||
		x.AuthenticatesConn() {
		return
	}
	if x.Regions.IsRestricted() || x.Route.FollowsCell(x.CompiledTenant()) {
		return // a mirror is neither the tenant's upstream, nor necessarily in its regions
	}
	for m := x.Route.Mirror; m != nil; m = m.Next {
		if float64(fw.random()>>11)/(1<<53)*100 < m.Percent {
			fw.copyFor(m.Upstream, x)
		}
	}
	switch held := x.HeldBody(); {
	case x.Body == nil:
		fw.sendMirrors(x)
	case held.IsWhole():
		for _, piece := range held.Unread() {
			x.Attempt.Mirror.Add(piece)
		}
		fw.sendMirrors(x)
	}
}

// copyFor adds a copy for a mirror to those that are not sent yet, unless it has too many.
func (fw *Forwarder) copyFor(u *live.Upstream, x *exchange.Exchange) {
	if x.Length > exchange.MaxMirrorBody || u.Shared.Mirrored.Add(1) > maxMirrors {
		if x.Length <= exchange.MaxMirrorBody {
			u.Shared.Mirrored.Add(-1)
		}
		fw.Metrics.Mirrored.WithLabelValues(u.Name, "dropped").Inc()
		return
	}
	cost := costOfCopy(x)
	if !fw.Conns.Memory.TakeOptional(cost) {
		u.Shared.Mirrored.Add(-1)
		fw.Metrics.Mirrored.WithLabelValues(u.Name, "dropped").Inc()
		return
	}
	fw.Regions.Wake(u)
	now := time.Now()
	e := fw.pickForCopy(u, now)
	if e == nil {
		fw.abandonCopy(u, cost, "failed")
		return
	}
	if isFullFor(u, e) || isFullFor(x.Target.Upstream, e) { // copies must not take the place of real requests
		e.State.CancelPick(now, now)
		fw.abandonCopy(u, cost, "dropped")
		return
	}
	e.State.Begin(now)
	fw.buildCopy(x, u, e)
	x.Attempt.Mirror = &exchange.MirrorCopy{
		Upstream: u,
		Endpoint: e,
		IsHead:   x.IsHead(),
		Chunked:  x.Length == message.Chunked,
		Head:     append([]byte(nil), x.Scratch.Request...),
		Next:     x.Attempt.Mirror,
		Cost:     cost,
	}
}

// abandonCopy frees what copyFor has reserved for a copy that is not sent, and counts the copy under outcome.
func (fw *Forwarder) abandonCopy(u *live.Upstream, cost int64, outcome string) {
	fw.Conns.Memory.Add(-cost)
	u.Shared.Mirrored.Add(-1)
	fw.Metrics.Mirrored.WithLabelValues(u.Name, outcome).Inc()
}

// pickForCopy chooses an endpoint of a mirror in this region, or else in a region to which the mirror may fail over. It
// returns nil if there is none.
func (fw *Forwarder) pickForCopy(u *live.Upstream, now time.Time) *endpoint.Endpoint {
	if picked, err := u.LocalBalancer.Pick(now, fw.random(), nil); err == nil {
		return u.EndpointOf[picked]
	}
	plan := u.RegionPlan.Load()
	e := plan.PickOtherRegion(now, fw.random(), nil)
	if e == nil && now.Sub(plan.MadeAt) >= live.StaleAfter { // a region may have become usable since then
		e = fw.Regions.UpdatePlan(now, u).PickOtherRegion(now, fw.random(), nil)
	}
	return e
}

// buildCopy writes the request for the mirror u to x.Scratch.Request. The gateway of another region is asked for the
// mirror instead of the route's upstream, and with the priority that it rejects first.
func (fw *Forwarder) buildCopy(x *exchange.Exchange, u *live.Upstream, e *endpoint.Endpoint) {
	defer x.EndSideRequest(x.BeginSideRequest())
	keys := x.QueryKeys
	defer func() { x.QueryKeys = keys }()
	x.QueryKeys = nil // pass_query is only for the route's upstream
	if e.Gateway != "" {
		original := x.Decision
		defer func() { x.Decision = original }()
		x.Target = u.ForwardedRule.Targets[0]
		x.Priority = failover.Low
		x.StickyEndpoint = nil
	}
	fw.Headers.BuildRequest(x, e)
}

// sendMirrors sends the copies of x, if there are any, in the background.
func (fw *Forwarder) sendMirrors(x *exchange.Exchange) {
	first := x.Attempt.Mirror
	if first == nil || first.TooLarge {
		return
	}
	x.Attempt.Mirror = nil
	for m := first; m != nil; m = m.Next {
		m.Body = first.Body // nobody changes it
		fw.Spawn(func() {
			begun := time.Now()
			outcome, sent := fw.deliver(m)
			outcome.Kind = fw.Endpoints.AdjustForPause(outcome.Kind, begun)
			fw.endMirror(m, outcome, sent)
		})
	}
}

// DropMirror drops the copies of a request whose body is incomplete or too large.
func (fw *Forwarder) DropMirror(x *exchange.Exchange) {
	for m := x.Attempt.Mirror; m != nil; m = m.Next {
		fw.endMirror(m, failover.Outcome{Kind: failover.Canceled}, "dropped")
	}
	x.Attempt.Mirror = nil
}

func (fw *Forwarder) endMirror(m *exchange.MirrorCopy, outcome failover.Outcome, how string) {
	m.Endpoint.State.End(time.Now(), outcome)
	fw.Conns.Memory.Add(-m.Cost)
	m.Upstream.Shared.Mirrored.Add(-1)
	fw.Metrics.Mirrored.WithLabelValues(m.Upstream.Name, how).Inc()
}

// deliver sends m, and discards the response. outcome is for the endpoint, how for the metric.
func (fw *Forwarder) deliver(m *exchange.MirrorCopy) (outcome failover.Outcome, how string) {
	begun := time.Now()
	call := &upstream.Call{
		Pool:       m.Endpoint.Pool,
		MaxPending: m.Upstream.MaxPending,
		Rank:       upstream.Rank{Priority: failover.Low},
		Deadline: pause.Deadline{
			Pauses:  fw.Pauses,
			From:    begun,
			Timeout: min(mirrorTimeout, cmp.Or(m.Upstream.Timeouts.Request, mirrorTimeout)),
		},
		IsHead:  m.IsHead,
		Idle:    m.Upstream.Timeouts.Idle,
		Buffers: fw.ResponseBuffers,
	}
	deliver := fw.deliverHTTP1
	if m.Endpoint.HTTP2 != nil {
		deliver = fw.deliverHTTP2
	}
	err := deliver(m, call, func(status int) {
		outcome = failover.Outcome{Kind: failover.StatusOutcome(status), Latency: time.Since(begun), Answered: true}
		if m.Endpoint.Gateway != "" {
			outcome.Kind = failover.OK // a failing mirror is not the fault of the gateway in front of it
		}
		m.Endpoint.State.Answer(time.Now(), outcome)
	})
	switch other := otherAddressOf(err); {
	case other != nil:
		m.SetEndpoint(other)
		return fw.deliver(m)
	case outcome.Answered:
		return outcome, "sent"
	case errors.Is(err, upstream.ErrNoSlot):
		return failover.Outcome{Kind: failover.Canceled}, "dropped"
	case errors.Is(err, upstream.ErrNoConnection):
		return failover.Outcome{Kind: endpoint.ConnectOutcome(err)}, "failed"
	case errors.Is(err, os.ErrDeadlineExceeded):
		return failover.Outcome{Kind: failover.TimedOut, Latency: time.Since(begun)}, "failed"
	case isUnprocessed(err):
		return failover.Outcome{Kind: failover.Canceled}, "failed"
	}
	return failover.Outcome{Kind: failover.Reset, Latency: time.Since(begun)}, "failed"
}

// deliverHTTP1 sends m, calls answered with the status of the response, and reads the rest.
func (fw *Forwarder) deliverHTTP1(m *exchange.MirrorCopy, call *upstream.Call, answered func(status int)) error {
	call.Request = m.Request()
	call.Memory = new(upstream.ResponseMemory)
	call.Dial = func(by time.Time) (*upstream.Conn, error) {
		return fw.dial(m.Endpoint, by, nil, m.Upstream.OtherAddresses(m.Endpoint, nil))
	}
	return call.RoundTrip(func(r *upstream.Response) (mayReuse bool, err error) {
		answered(r.Status)
		return true, r.Discard(maxMirrorResponse, call.Deadline.At())
	})
}

// deliverHTTP2 is deliverHTTP1 over HTTP/2.
func (fw *Forwarder) deliverHTTP2(m *exchange.MirrorCopy, call *upstream.Call, answered func(status int)) error {
	lease, err := call.Lease()
	if err != nil {
		return err
	}
	defer func() { lease.End(time.Now()) }()
	deadline := call.Deadline
	var c *upstream.HTTP2Conn
	err = deadline.Try(func(by time.Time) (err error) {
		ctx, cancel := context.WithDeadline(context.Background(), by)
		defer cancel()
		c, _, err = m.Endpoint.ReserveHTTP2(ctx, m.Upstream.OtherAddresses(m.Endpoint, nil))
		return err
	})
	if err != nil {
		return errors.Join(upstream.ErrNoConnection, err)
	}
	defer c.Release()
	head, small, _ := bytes.Cut(m.Head, []byte("\r\n\r\n"))
	body := append(bytes.Clone(small), m.Body...)
	by := deadline.From.Add(deadline.Timeout)
	block := requestBlock(append(head, "\r\n\r\n"...), m.Endpoint, "")
	limits := http2.Limits{ReadBy: by, WriteBy: by, Since: deadline.From}
	stream, err := c.Open(block, len(body) == 0, m.IsHead, limits)
	if err != nil {
		return err
	}
	defer stream.Close(http2.Cancel)
	if len(body) > 0 {
		_ = stream.WriteLast(body) // an error shows in the response
	}
	response, err := stream.Answer()
	for err == nil && response.Status < 200 {
		response, err = stream.Answer()
	}
	if err != nil {
		return err
	}
	answered(response.Status)
	_, err = io.CopyN(io.Discard, stream, maxMirrorResponse)
	return err
}
