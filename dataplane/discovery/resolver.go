package discovery

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"
)

const (
	refreshAfter   = 10 * time.Second // age after which addresses in use are looked up again
	resolveTimeout = 12 * time.Second // Go's resolver waits 5 s for a server before it tries the next
)

// Lookup returns the addresses of a host name.
type Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

// Cancellable returns a lookup that can be ended: cancel ends all its calls, including
// later ones.
func Cancellable(lookup Lookup) (cancellable Lookup, end func()) {
	ended, end := context.WithCancel(context.Background())
	return func(ctx context.Context, host string) ([]netip.Addr, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(ended, cancel)()
		return lookup(ctx, host)
	}, end
}

// Resolver has the addresses of one host name. When they are used and older than 10 s,
// they are looked up again in the background. If that fails, the last good addresses
// stay in use, for 30 s if the name does not exist any more. It is safe for concurrent use.
type Resolver struct {
	host   string
	port   uint16
	lookup Lookup
	spawn  func(func())

	mu        sync.Mutex // guards the rest
	addresses []netip.AddrPort
	rotation  int
	absence   absence
	endedAt   time.Time // when the last query ended
	query     *query    // the query in progress, or nil
}

// query is a lookup in progress.
type query struct {
	done chan struct{} // closed when it has ended
	err  error         // valid when done is closed
}

// NewResolver returns a Resolver for host, which may be an IP address, and port. spawn
// runs lookups in the background.
func NewResolver(host string, port uint16, lookup Lookup, spawn func(func())) *Resolver {
	return &Resolver{host: host, port: port, lookup: lookup, spawn: spawn}
}

// Host returns the host name or IP address.
func (r *Resolver) Host() string { return r.host }

// Addresses returns the addresses in the order in which to try them. Each call starts
// with another one, to spread connections. If no address is known yet, it waits for the
// lookup or the end of ctx.
func (r *Resolver) Addresses(ctx context.Context) ([]netip.AddrPort, error) {
	if ip, err := netip.ParseAddr(r.host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), r.port)}, nil
	}
	known, q, first := r.known()
	if len(known) == 0 {
		select {
		case <-q.done:
		case <-ctx.Done():
			return nil, fmt.Errorf("resolve %s: %w", r.host, ctx.Err())
		}
		if q.err != nil {
			return nil, q.err
		}
		known, _, first = r.known()
	}
	first %= len(known)
	return append(append([]netip.AddrPort(nil), known[first:]...), known[:first]...), nil
}

// Known returns the addresses that are known now, without waiting. It returns none if
// the host is an IP address.
func (r *Resolver) Known() []netip.AddrPort {
	if _, err := netip.ParseAddr(r.host); err == nil {
		return nil
	}
	known, _, _ := r.known()
	return known
}

// known returns the known addresses and the index of the one to start with. If they are
// outdated or missing, it starts a query; q is the query in progress, or nil.
func (r *Resolver) known() (addresses []netip.AddrPort, q *query, first int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.query == nil && (len(r.addresses) == 0 || time.Since(r.endedAt) > refreshAfter) {
		q := &query{done: make(chan struct{})}
		r.query = q
		r.spawn(func() { r.run(q) })
	}
	r.rotation++
	return r.addresses, r.query, r.rotation
}

// run performs a query and stores its result.
func (r *Resolver) run(q *query) {
	ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
	defer cancel()
	found, err := resolve(ctx, r.lookup, r.host)
	r.mu.Lock()
	defer r.mu.Unlock()
	if gone := r.absence.add(time.Now(), err); gone || err == nil {
		r.addresses = nil
		for _, ip := range found {
			r.addresses = append(r.addresses, netip.AddrPortFrom(ip, r.port))
		}
	}
	r.endedAt = time.Now() // also after a failure, so that the next query does not follow immediately
	r.query = nil
	q.err = err
	close(q.done)
}
