package upstream

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"
)

// Answer is the old name of Response.
//
// Deprecated: use Response.
//
//go:fix inline
type Answer = Response

// NewAnswer is the old name of NewResponse.
//
// Deprecated: use NewResponse.
//
//go:fix inline
func NewAnswer(conn *Conn, idle time.Duration, memory *ResponseMemory) Response {
	return NewResponse(conn, idle, memory)
}

// AnswerMemory is the old name of ResponseMemory.
//
// Deprecated: use ResponseMemory.
//
//go:fix inline
type AnswerMemory = ResponseMemory

// Usable is the opposite of Expired.
//
// Deprecated: use Expired.
//
//go:fix inline
func (c *Conn) Usable(now time.Time, _ bool) bool { return !c.Expired(now) }

// Fresh is the opposite of Expired.
//
// Deprecated: use Expired.
//
//go:fix inline
func (c *Conn) Fresh(now time.Time, _ bool) bool { return !c.Expired(now) }

// MarkSuspect does nothing: every connection that was idle is checked before it is written to.
//
// Deprecated: leave it out.
//
//go:fix inline
func (c *Conn) MarkSuspect() {}

// Stale is the old name of ClosedWhileIdle.
//
// Deprecated: use ClosedWhileIdle.
//
//go:fix inline
func (c *Conn) Stale() bool { return c.ClosedWhileIdle() }

// Doubt is the old name of MarkSuspect.
//
// Deprecated: leave it out.
//
//go:fix inline
func (c *Conn) Doubt() {}

// Get is the old name of TakeIdle.
//
// Deprecated: use TakeIdle.
//
//go:fix inline
func (p *Pool) Get(now time.Time, _ bool) *Conn { return p.TakeIdle(now) }

// TryLease is the old name of LeaseNow.
//
// Deprecated: use LeaseNow.
//
//go:fix inline
func (p *Pool) TryLease(now time.Time, _ bool) (l Lease, free bool) { return p.LeaseNow(now) }

// Lease is the old name of AwaitLease.
//
// Deprecated: use AwaitLease.
//
//go:fix inline
func (p *Pool) Lease(maxPending int, as Ranked, deadline time.Time, left <-chan struct{}, _ bool) (Lease, error) {
	return p.AwaitLease(maxPending, as, deadline, left)
}

// MayDial is the old name of AcquireDial.
//
// Deprecated: use AcquireDial.
//
//go:fix inline
func (p *Pool) MayDial(ctx context.Context, left <-chan struct{}) (*Conn, error) {
	return p.AcquireDial(ctx, left)
}

// Dialed is the old name of ReleaseDial.
//
// Deprecated: use ReleaseDial.
//
//go:fix inline
func (p *Pool) Dialed(took time.Duration, err error, out bool) { p.ReleaseDial(took, err, out) }

// Mismatch is the old name of ProtocolMismatch.
//
// Deprecated: use ProtocolMismatch.
//
//go:fix inline
type Mismatch = ProtocolMismatch

// GiveUp is the old name of CancelReserve.
//
// Deprecated: use CancelReserve.
//
//go:fix inline
func (c *HTTP2Conn) GiveUp() { c.CancelReserve() }

// MaxInterim was the bound of MaxInterimResponses.
//
// Deprecated: use MaxInterimResponses.
const MaxInterim = 16

// DialOnce opens a connection for one exchange; Close has to follow.
//
// Deprecated: use Dial.
func (p *HTTP2Pool) DialOnce(ctx context.Context) (*http.ClientConn, error) {
	raw, err := dialHTTP2(ctx, p.connects)
	if err != nil {
		return nil, err
	}
	var protocols http.Protocols
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{
		DialTLSContext:         func(context.Context, string, string) (net.Conn, error) { return raw, nil },
		Protocols:              &protocols,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHead,
		HTTP2:                  p.cfg,
	}
	c, err := transport.NewClientConn(ctx, "https", "endpoint:443") // the transport returns raw for any address
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	if !p.registry.add(c, raw) {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	return c, nil
}

// Close closes a connection that DialOnce has opened.
//
// Deprecated: use HTTP2Conn.Close.
func (p *HTTP2Pool) Close(c *http.ClientConn) {
	p.registry.remove(c)
	_ = c.Close() // it is over, however it ends
}
