package forward

import (
	"context"
	"errors"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
)

// http1Exchange is an exchange over HTTP/1.1. x.Attempt has its connection. It is a single pointer, so that it becomes an
// upstreamExchange without an allocation.
type http1Exchange struct{ x *exchange.Exchange }

func (c http1Exchange) connect(fw *Forwarder, begun time.Time, timeout time.Duration) error {
	x := c.x
	a := &c.x.Attempt
	a.Private = x.AuthenticatesConn()
	if a.Private || !x.Trusted {
		a.ClaimConn(a.Endpoint, x.Private, begun)
	}
	if a.Conn == nil {
		deadline := exchange.DeadlineAfter(begun, timeout)
		others := x.Target.Upstream.OtherAddresses(a.Endpoint, x.Scratch.Tried)
		conn, err := fw.dial(a.Endpoint, deadline, x.Disconnect.Done, others)
		if err != nil {
			// If a connection has become idle meanwhile, the endpoint is healthy and this node was slow.
			conn = a.Endpoint.Pool.TakeIdle(time.Now())
		}
		if conn == nil {
			return err
		}
		a.Conn = conn
	}
	a.Conn.Begin(fw.ResponseBuffers)
	a.Conn.ChargeTo(&x.Memory)
	x.Disconnect.CloseOnDisconnect(a.Conn.Canceler(a.Endpoint.Pool, begun, timeout))
	return nil
}

// dial opens a connection to e until deadline, or takes one that becomes idle first. It stops when
// left is closed. If e cannot be reached but one of others can, the error is an endpoint.OtherReachedError.
func (fw *Forwarder) dial(
	e *endpoint.Endpoint,
	deadline time.Time,
	left <-chan struct{},
	others []*endpoint.Endpoint,
) (*upstream.Conn, error) {
	ctx := context.Background()
	cancel := func() {}
	if !deadline.IsZero() {
		ctx, cancel = context.WithDeadline(ctx, deadline)
	}
	defer cancel()
	for {
		c, err := e.Pool.AcquireDial(ctx, left)
		if err != nil {
			return nil, err
		}
		if c == nil {
			begun := time.Now()
			claim := claimForHandshake(e)
			raw, err := e.Dial(ctx, others)
			claim.Withdraw()
			isOut := !e.State.Usable() || otherAddressOf(err) != nil
			isOutOfTime := !deadline.IsZero() && !time.Now().Before(deadline)
			if err != nil && isOutOfTime && !isOut {
				e.Pool.CancelDial()
			} else {
				e.Pool.ReleaseDial(time.Since(begun), err, isOut)
			}
			if err != nil {
				return nil, err
			}
			return upstream.NewConn(raw, upstream.Lifetime(time.Now()), fw.Conns)
		}
		if !c.Expired(time.Now()) {
			return c, nil
		}
		_ = c.Close()
	}
}

// lateHandshake is longer than the three round trips that a new TLS connection takes at most between distant regions.
const lateHandshake = 800 * time.Millisecond

// claimForHandshake has the pool give way if a TLS handshake with e is late. The handshake may need a worker too.
func claimForHandshake(e *endpoint.Endpoint) *upstream.Claim {
	if !e.Configured.TLS || e.Gateway != "" {
		return nil
	}
	return e.Pool.GiveWayAfter(lateHandshake)
}

func (c http1Exchange) send(fw *Forwarder, begun time.Time, timeout time.Duration) error {
	x := c.x
	conn := c.x.Attempt.Conn
	x.Attempt.Response = upstream.NewResponse(conn, x.Target.Timeouts.Idle, &x.Scratch.ResponseMemory)
	x.Attempt.Body = &x.Attempt.Response
	if err := conn.SetWriteTimeout(begun, timeout); err != nil {
		return err
	}
	if x.Protocol != "HTTP/2" && x.Protocol != "HTTP/3" { // streams of a connection begin in bursts anyway
		fw.sends.Yield()
	}
	if x.Body == nil {
		return conn.WriteRequest(x.Scratch.Request)
	}
	_, err := conn.Write(x.Scratch.Request)
	return err
}

func (c http1Exchange) sendBody(fw *Forwarder, responded bool) error {
	if err := c.x.Attempt.Conn.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	fw.startUpload(c.x, responded)
	return nil
}

func (c http1Exchange) setReadTimeout(from time.Time, timeout time.Duration) error {
	return c.x.Attempt.Conn.SetReadTimeout(from, timeout)
}

func (c http1Exchange) readHead() error { return c.x.Attempt.Response.ReadHead(c.x.IsHead()) }

func (c http1Exchange) hasEnded() bool {
	length := c.x.Attempt.Response.Length
	return length >= 0 && int64(len(c.x.Attempt.Conn.Buffered())) >= length
}

func (c http1Exchange) checkConn() error {
	if c.x.Attempt.Conn.IsForgotten() {
		return errForgotten
	}
	return nil
}

// mayResend implements upstreamExchange. It needs no limit, because each idle connection is used only once.
func (c http1Exchange) mayResend(err error, begun time.Time, _ int) bool {
	conn := c.x.Attempt.Conn
	// After a late failure, the endpoint has probably worked on the request, unless it cannot have received it.
	wasLost := time.Since(begun) < lateAfter || !conn.Wrote() || errors.Is(err, errForgotten)
	if !wasLost || !conn.ClosedWhileIdle() || !upstream.IsClosed(err) {
		return false
	}
	isRepeatable := c.x.IsIdempotent() || !conn.Wrote()
	return isRepeatable && c.x.HasBodyForRetry()
}
