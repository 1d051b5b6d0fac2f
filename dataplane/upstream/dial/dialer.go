package dial

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/discovery"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/internal/sched/pause"

	"github.com/meshgw/meshgw/dataplane/upstream"
)

// Dialer connects to endpoints. All fields are required but Forbidden and SocketDirs.
type Dialer struct {
	Connect   func(ctx context.Context, network, address string) (net.Conn, error)
	Resolve   discovery.Lookup
	Forbidden func(netip.AddrPort) bool // the node's own management ports; nil = none
	Spawn     func(func())              // runs goroutines that may outlast a call
	Pauses    *pause.Detector

	// AwaitDescriptor waits until a file descriptor is free for a connection.
	AwaitDescriptor func(ctx context.Context) error

	// SocketDirs are the directories with the unix sockets that routes may reach.
	SocketDirs []string
}

var errHandshake = errors.New("TLS handshake")

// Bounded returns dial with a timeout, in ns, that begins when a file descriptor is free.
// If the process was paused meanwhile, it dials once more.
func (d *Dialer) Bounded(dial upstream.Dialer, timeout *atomic.Int64) upstream.Dialer {
	once := func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := upstream.WithTimeout(ctx, time.Duration(timeout.Load()))
		defer cancel()
		return dial(ctx)
	}
	return func(ctx context.Context) (net.Conn, error) {
		if err := d.AwaitDescriptor(ctx); err != nil {
			return nil, err
		}
		begun := time.Now()
		c, err := once(ctx)
		switch {
		case err == nil || ctx.Err() != nil:
			return c, err
		case socket.OutOfDescriptors(err): // other connections took the free ones
			if err = d.AwaitDescriptor(ctx); err != nil {
				return nil, err
			}
		case !d.Pauses.Since(begun):
			return nil, err
		}
		return once(ctx)
	}
}

// Host returns a Dialer for the first address of a host that can be reached, with TLS
// unless secure is nil.
func (d *Dialer) Host(names *discovery.Resolver, secure *tls.Config) upstream.Dialer {
	name := discovery.ConfirmationFor(names.Host(), names.Lookup)
	return func(ctx context.Context) (net.Conn, error) {
		addresses, err := names.Addresses(ctx)
		if err != nil {
			return nil, err
		}
		addresses = alternate(addresses)
		c, _, err := Race(ctx, d.Spawn, len(addresses), func(ctx context.Context, i int) (net.Conn, error) {
			return name.Dial(ctx, addresses[i].Addr(), func(ip netip.Addr) (net.Conn, error) {
				return d.connect(ctx, netip.AddrPortFrom(ip, addresses[i].Port()), secure)
			})
		}, func(_ int, c net.Conn) { _ = c.Close() })
		return c, err
	}
}

// Address returns a Dialer for one address, with TLS unless secure is nil.
func (d *Dialer) Address(to netip.AddrPort, secure *tls.Config) upstream.Dialer {
	return func(ctx context.Context) (net.Conn, error) { return d.connect(ctx, to, secure) }
}

func (d *Dialer) connect(ctx context.Context, to netip.AddrPort, secure *tls.Config) (net.Conn, error) {
	if err := d.check(to); err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	c, err := d.Unchecked(ctx, to.String())
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	if err = sendPreamble(ctx, c); err != nil {
		return nil, err
	}
	if secure == nil {
		return c, nil
	}
	t := socket.TLSClient(c, secure, d.Pauses)
	if err = t.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("dial: %w: %w", errHandshake, upstream.HandshakeMismatch(err, secure.NextProtos))
	}
	return t, nil
}

// Unchecked connects to an address that does not come from the route table.
func (d *Dialer) Unchecked(ctx context.Context, address string) (net.Conn, error) {
	c, err := d.Connect(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return socket.Wrap(c), nil
}
