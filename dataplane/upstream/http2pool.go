package upstream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// Timing of connections to endpoints. PINGs are rare, because gRPC servers close a
// connection that gets more than two of them at intervals below 5 minutes. TCP keepalive
// detects a lost machine sooner.
const (
	http2Silence  = 6 * time.Minute
	http2Reply    = 20 * time.Second
	http2Progress = 10 * time.Second
)

// http2DialAttempts is the number of new connections in a row that an endpoint must end with GOAWAY
// to count as unreachable.
const http2DialAttempts = 3

// HTTP2Pool has the HTTP/2 connections to one endpoint. Each carries as many concurrent
// exchanges as the endpoint allows. The total is limited by the slots of the endpoint's
// Pool.
type HTTP2Pool struct {
	connects Dialer
	timeout  *atomic.Int64 // the time limit for opening a connection, in ns
	registry *Registry
	spawn    func(func())
	cfg      *http.HTTP2Config // only DialOnce uses it
	isLink   bool              // see MarkAsLink

	open    atomic.Pointer[[]*HTTP2Conn] // connections that accept exchanges; the slice is never modified
	retired atomic.Bool

	mu      sync.Mutex // guards the rest, and changes of open
	opening *opening   // the connection that is being opened, or nil
}

// opening is a connection that is being opened. Several exchanges may wait for it.
type opening struct {
	done chan struct{}
	conn *HTTP2Conn // reserved for the exchange that started opening it; valid when done is closed
	err  error      // valid when done is closed
}

// NewHTTP2Pool returns a pool that dials with connects. timeout, in ns, limits the
// HTTP/2 handshake. Connections are registered until they are closed. spawn runs
// goroutines that may outlast a request. cfg is used by DialOnce only, and may be nil.
func NewHTTP2Pool(
	connects Dialer,
	timeout *atomic.Int64,
	registry *Registry,
	spawn func(func()),
	cfg *http.HTTP2Config,
) *HTTP2Pool {
	p := &HTTP2Pool{connects: connects, timeout: timeout, registry: registry, spawn: spawn, cfg: cfg}
	p.open.Store(new([]*HTTP2Conn))
	return p
}

// dialHTTP2 dials an endpoint. Over TLS, the endpoint must select HTTP/2.
func dialHTTP2(ctx context.Context, dial Dialer) (net.Conn, error) {
	c, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	if t, ok := c.(*tls.Conn); ok && t.ConnectionState().NegotiatedProtocol != "h2" {
		return nil, errors.Join(noHTTP2OverTLS, c.Close())
	}
	return c, nil
}

// Reserve reserves an exchange on a connection, and opens one if needed. fresh reports
// whether it was opened for this exchange. Only one connection is opened at a time; the
// exchange that started it is sure to get a place.
func (p *HTTP2Pool) Reserve(ctx context.Context) (c *HTTP2Conn, fresh bool, err error) {
	for {
		c = p.Available(time.Now())
		if c != nil {
			return c, false, nil
		}
		o, mine := p.begin()
		select {
		case <-o.done:
			if mine || o.err != nil {
				return o.conn, true, o.err
			}
		case <-ctx.Done():
			if mine {
				p.spawn(o.discard)
			}
			return nil, false, ctx.Err()
		}
	}
}

// Available is like Reserve, but returns nil if no open connection allows another
// exchange.
func (p *HTTP2Pool) Available(now time.Time) *HTTP2Conn {
	for _, c := range *p.open.Load() {
		if now.Before(c.expires) && c.reserve() {
			return c
		}
	}
	return nil
}

// begin starts to open a connection unless that is in progress already. mine reports
// whether it did.
func (p *HTTP2Pool) begin() (o *opening, mine bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.opening != nil {
		return p.opening, false
	}
	o = &opening{done: make(chan struct{})}
	p.opening = o
	p.spawn(func() { p.add(o) })
	return o, true
}

// discard cancels the reservation of an exchange that no longer waits.
func (o *opening) discard() {
	<-o.done
	if o.err == nil {
		o.conn.CancelReserve()
		o.conn.Release()
	}
}

// add opens a connection, and passes it or the error to all exchanges that wait for it.
func (p *HTTP2Pool) add(o *opening) {
	c, err := p.Dial(context.Background()) // has a timeout of its own
	p.mu.Lock()
	switch {
	case err != nil:
	case p.retired.Load(): // Sweep would take the connection away before its exchange has begun
		c.isSingleUse = true
	default:
		open := append(slices.Clone(*p.open.Load()), c)
		p.open.Store(&open)
	}
	o.conn = c
	o.err = err
	p.opening = nil
	p.mu.Unlock()
	close(o.done)
	if err == nil && c.conn.Err() != nil {
		p.Sweep(time.Now()) // an earlier Sweep did not see this connection
	}
}

// Dial opens a connection for one exchange only. The caller must Close it.
//
// An endpoint that limits the age of its connections can send GOAWAY before the first exchange
// begins. That is no failure of the endpoint, so Dial opens another connection.
func (p *HTTP2Pool) Dial(ctx context.Context) (c *HTTP2Conn, err error) {
	for range http2DialAttempts {
		if c, err = p.connect(ctx); !errors.Is(err, errGoneAway) {
			break
		}
	}
	return c, err
}

// connect opens a connection and reserves an exchange on it.
func (p *HTTP2Pool) connect(ctx context.Context) (*HTTP2Conn, error) {
	raw, err := dialHTTP2(ctx, p.connects)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	c := &HTTP2Conn{expires: Lifetime(now), opened: now, socket: socket.Raw(socket.Unwrap(raw))}
	c.conn = http2.Client(raw, &http2.Config{
		HeadLimit: maxHead,
		Silence:   http2Silence,
		Reply:     http2Reply,
		Progress:  http2Progress,
		Pauses:    p.registry.Pauses,
		Memory:    p.registry.Memory,
		Check:     func(first []byte) error { return detectMismatch(first, true) },

		LargeWindows: p.isLink,
	})
	if !p.registry.add(c.conn, raw) {
		return nil, errors.Join(net.ErrClosed, c.conn.Close())
	}
	ended := make(chan error, 1)
	p.spawn(func() {
		ended <- c.conn.Run()
		p.registry.remove(c.conn)
		p.Sweep(time.Now())
	})
	ctx, cancel := WithTimeout(ctx, time.Duration(p.timeout.Load()))
	defer cancel()
	select {
	case <-c.conn.Ready():
		switch {
		case c.conn.Reserve():
			return c, nil
		case c.conn.GotGoAway():
			err = errGoneAway
		case c.conn.Err() != nil:
			err = <-ended
		default:
			err = errNoStreams
		}
	case <-ctx.Done():
		err = ctx.Err()
	}
	_ = c.Close() // never used
	return nil, fmt.Errorf("open HTTP/2: %w", err)
}

var (
	errNoStreams = errors.New("the endpoint allows no streams on a new connection")
	errGoneAway  = errors.New("the endpoint sent GOAWAY on a new connection")
)

// Sweep removes connections that should get no new exchanges: broken, too old, or idle
// for too long.
func (p *HTTP2Pool) Sweep(now time.Time) {
	maxIdle := MaxIdle
	if p.isLink {
		maxIdle = linkIdleLimit(now)
	}
	p.mu.Lock()
	var open, over []*HTTP2Conn
	for _, c := range *p.open.Load() {
		if p.retired.Load() || c.expired(now, maxIdle) {
			over = append(over, c)
		} else {
			open = append(open, c)
		}
	}
	if len(over) > 0 {
		p.open.Store(&open)
	}
	p.mu.Unlock()
	for _, c := range over {
		c.conn.Leave()
	}
}

// Retire closes idle connections, and the others as soon as they are idle. Each later exchange gets a connection of
// its own.
func (p *HTTP2Pool) Retire() {
	p.retired.Store(true)
	p.Sweep(time.Now())
}

// WithTimeout is like context.WithTimeout, but without a timeout if d is not positive.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, d)
}
