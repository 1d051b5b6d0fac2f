package discovery

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"
)

// refreshAfter is the age after which addresses in use are looked up again.
const refreshAfter = 10 * time.Second

// Resolver has the addresses of one host name. When they are used and older than 10 s,
// they are looked up again in the background. If that fails, the last good addresses
// stay in use, for 30 s if the name does not exist any more. It is safe for concurrent use.
type Resolver struct {
	host   string
	port   uint16
	lookup Lookup
	spawn  func(func())

	mu        sync.Mutex // guards the rest
	records   recordSet[netip.Addr]
	addresses []netip.AddrPort // the records with the port
	rotation  int
	endedAt   time.Time // when the last query ended
	query     *query    // the query in progress, or nil
}

// query is a lookup in progress.
type query struct {
	done chan struct{} // closed when it has found addresses, or has ended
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
	return rotated(known, first%len(known)), nil
}

// Lookup looks a host up now, as Hosts.Lookup does.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	var known recordSet[netip.Addr]
	if host == r.host {
		known = r.currentRecords()
	}
	return lookupNow(ctx, r.lookup, host, known)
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

func (r *Resolver) currentRecords() recordSet[netip.Addr] {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.records
}

// run performs a query and stores its results.
func (r *Resolver) run(q *query) {
	release := sync.OnceFunc(func() { close(q.done) })
	defer release()
	progress := func(partial finding[netip.Addr]) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.store(partial)
		release()
	}
	source := r.currentRecords().source
	f := hostQuery{host: r.host, source: source, progress: progress}.run(context.Background(), r.lookup)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store(f)
	r.endedAt = time.Now() // also after a failure, so that the next query does not follow immediately
	r.query = nil
	if len(r.addresses) == 0 {
		q.err = f.err
	}
}

// store applies what a query has found. The caller holds r.mu.
func (r *Resolver) store(f finding[netip.Addr]) {
	_ = r.records.apply(time.Now(), f) // a failure matters only to callers that get no address
	r.addresses = nil
	for _, ip := range r.records.records.all() {
		r.addresses = append(r.addresses, netip.AddrPortFrom(ip, r.port))
	}
}
