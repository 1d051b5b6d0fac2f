package endpoint

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/routetable"
)

// maxIdleOnLink is how many idle HTTP/1.1 connections to one gateway are kept. That is as many as one endpoint may have
// streams, and well below the number of local ports.
const maxIdleOnLink = maxStreams

// A Link has the connections to one gateway of another region, which all upstreams share. Otherwise the failover of
// many upstreams would begin with a TLS handshake for each. Slots and breakers stay with each upstream's Endpoint.
type Link struct {
	http1     upstream.Pool
	http2     *upstream.HTTP2Pool
	isRetired atomic.Bool
	dialTook  atomic.Int64 // how long the last connection took to open, in ns
}

// NewLink returns a link without connections. dial connects to the gateway by the given protocol.
func (n *Node) NewLink(dial func(routetable.Protocol) upstream.Dialer) *Link {
	timeout := new(atomic.Int64)
	timeout.Store(int64(linkConnectTimeout))
	l := new(Link)
	connect := l.timed(n.Dialer.Bounded(dial(routetable.H2), timeout))
	l.http2 = upstream.NewHTTP2Pool(connect, timeout, n.Conns, n.Spawn, nil)
	l.http2.MarkAsLink()
	l.http1.MarkAsLink()
	l.http1.Resize(maxIdleOnLink)
	return l
}

// timed returns a dialer that records how long connect needs. An upstream that has only used the connections of others
// has no measurement of its own.
func (l *Link) timed(connect upstream.Dialer) upstream.Dialer {
	return func(ctx context.Context) (net.Conn, error) {
		begun := time.Now()
		c, err := connect(ctx)
		if err == nil {
			l.dialTook.Store(int64(time.Since(begun)))
		}
		return c, err
	}
}

// Sweep closes connections that have been idle too long.
func (l *Link) Sweep(now time.Time) {
	l.http1.Sweep(now)
	l.http2.Sweep(now)
}

// Retire closes idle connections, and the others as soon as they are idle.
func (l *Link) Retire() {
	l.isRetired.Store(true)
	l.http1.Retire()
	l.http2.Retire()
}

// UseLink makes a gateway use the connections of l. It must be called before the gateway gets requests.
func (e *Endpoint) UseLink(l *Link) {
	e.link = l
	if e.HTTP2 != nil {
		e.HTTP2 = l.http2
	} else {
		e.Pool.Shared = &l.http1
		e.Pool.Dial = l.timed(e.Pool.Dial)
	}
}

// HasRetiredLink reports whether the endpoint is a gateway whose link keeps no connections any more.
func (e *Endpoint) HasRetiredLink() bool { return e.link != nil && e.link.isRetired.Load() }
