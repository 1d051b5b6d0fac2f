package endpoint

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
)

// connectivity is what this node knows of opening connections to an endpoint.
type connectivity struct {
	fault   atomic.Pointer[fault] // why the last connection failed; nil if it did not, or there was none
	reached atomic.Bool           // a connection was opened at least once
	took    atomic.Int64          // how long the last connection took to open, in ns

	logged     string    // reason of the fault that was logged last; health.mu guards this and the rest
	okSince    time.Time // zero while there is a fault
	retryAt    time.Time // when to connect again in the background
	retryPause time.Duration
	retrying   bool
}

// fault is the reason why connections to an endpoint fail.
type fault struct {
	reason string
	logged bool // by NoteError, as a protocol mismatch
	late   bool // the connection could be opened; then the endpoint ended it
}

// neverReached reports whether all connections have failed so far, and there was one.
func (c *connectivity) neverReached() bool { return !c.reached.Load() && c.fault.Load() != nil }

// usualTime returns how long a probe over a new connection needs on its way: more for an endpoint
// that is far away.
func (e *Endpoint) usualTime() time.Duration {
	if e.link != nil {
		return 2 * time.Duration(e.link.dialTook.Load())
	}
	return 2 * time.Duration(e.health.connectivity.took.Load())
}

// ok reports whether the last connection could be opened.
func (c *connectivity) ok() bool { return c.reached.Load() && c.fault.Load() == nil }

// fail records why a connection failed; late tells whether that was after it could be opened.
func (c *connectivity) fail(err error, late bool) {
	reason, mismatch := dial.ErrorText(err)
	if last := c.fault.Load(); last == nil || last.reason != reason {
		c.fault.Store(&fault{reason: reason, logged: mismatch, late: late})
	}
}

// observed returns dial, and records its results. Failures that have nothing to do with
// the endpoint are left out: the caller gave up, or this node was paused or lacks
// resources.
func (e *Endpoint) observed(connect upstream.Dialer) upstream.Dialer {
	r := &e.health.connectivity
	return func(ctx context.Context) (net.Conn, error) {
		begun := time.Now()
		c, err := connect(ctx)
		switch {
		case err == nil:
			r.fault.Store(nil)
			r.reached.Store(true)
			r.took.Store(int64(time.Since(begun)))
		case ctx.Err() != nil, dial.IsLocalFailure(err), e.node.Pauses.Since(begun):
		default:
			r.fail(err, false)
		}
		return c, err
	}
}

// toLog returns the fault if it has to be logged, because its reason has changed. After a
// second without a fault, it returns nil and true once. health.mu is held.
func (c *connectivity) toLog(now time.Time) (f *fault, changed bool) {
	f = c.fault.Load()
	if f != nil {
		c.okSince = time.Time{}
		changed = f.reason != c.logged
		c.logged = f.reason
		return f, changed && !f.logged
	}
	if c.okSince.IsZero() {
		c.okSince = now
	}
	if c.logged == "" || now.Sub(c.okSince) < time.Second {
		return nil, false
	}
	c.logged = ""
	return nil, true
}

// LogConnectivity logs when connections begin to fail, and why, and when they succeed
// again.
func (e *Endpoint) LogConnectivity(now time.Time, upstream string) {
	h := e.health
	h.mu.Lock()
	f, changed := h.connectivity.toLog(now)
	h.mu.Unlock()
	if !changed {
		return
	}
	level := zerolog.WarnLevel
	event := "endpoint cannot be reached"
	switch {
	case f == nil:
		level = zerolog.InfoLevel
		event = "endpoint reached again"
	case h.connectivity.neverReached() && e.State.OnlyUnreachable():
		level = zerolog.InfoLevel
		event = "address left out, since others of the name can be reached"
	}
	logReason := func(line *zerolog.Event) {
		if f != nil {
			line.Str("reason", f.reason)
		}
	}
	e.node.Log.WithLevel(level).
		Str("upstream", upstream).
		Str("endpoint", e.Configured.URL).
		Func(e.logAddress).
		Func(logReason).
		Msg(event)
}

// logAddress adds the address to a log line, if the endpoint has a host name.
func (e *Endpoint) logAddress(line *zerolog.Event) {
	if e.IP.IsValid() {
		line.Stringer("address", e.IP)
	}
}

const (
	firstRetry = time.Second // pause before the first background connection; it doubles each time
	maxRetry   = 16 * time.Second
)

// Reconnect connects in the background to an endpoint that could not be reached, if that is due. Without it, one
// that gets no requests would be reported as out of service long after it is back.
func (e *Endpoint) Reconnect(now time.Time) {
	if !e.health.retryDue(now) {
		return
	}
	e.node.Spawn(func() {
		e.acceptsConn(maxRetry)
		e.health.retried(time.Now())
	})
}

// acceptsConn reports whether a connection can be opened in time, and closes it.
func (e *Endpoint) acceptsConn(timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := e.dialProbe(ctx)
	if err == nil {
		_ = c.Close()
	}
	return err == nil
}

// retryDue reports whether to connect again now. If so, retried must follow.
func (h *health) retryDue(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := &h.connectivity
	f := c.fault.Load()
	switch {
	case c.retrying:
		return false
	case f == nil || f.late: // a connection alone would not show whether a late fault is gone
		c.retryAt = time.Time{}
		return false
	case c.retryAt.IsZero():
		c.retryPause = firstRetry
		c.retryAt = now.Add(c.retryPause)
		return false
	case now.Before(c.retryAt):
		return false
	}
	c.retrying = true
	return true
}

func (h *health) retried(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := &h.connectivity
	c.retrying = false
	c.retryPause = min(2*c.retryPause, maxRetry)
	c.retryAt = now.Add(c.retryPause)
}

// NeverReached reports whether all connections to the endpoint have failed so far, and there was one.
func (e *Endpoint) NeverReached() bool { return e.health.connectivity.neverReached() }

// CannotConnect reports whether the last connection could not be opened.
func (e *Endpoint) CannotConnect() bool { return e.health.connectivity.fault.Load() != nil }
