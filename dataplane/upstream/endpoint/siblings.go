package endpoint

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/failover"
)

// Siblings are the endpoints for the addresses of one host name, for the same URL and
// region. There are at least two.
type Siblings []*Endpoint

// GroupSiblings returns the groups of siblings among endpoints, where siblings follow each
// other.
func GroupSiblings(endpoints []*Endpoint) (groups []Siblings) {
	for first := 0; first < len(endpoints); {
		end := first + 1
		for end < len(endpoints) && endpoints[end].IsSibling(endpoints[first]) {
			end++
		}
		if end-first > 1 {
			groups = append(groups, Siblings(endpoints[first:end]))
		}
		first = end
	}
	return groups
}

// IsSibling reports whether both are addresses of the same host name, URL and region.
func (e *Endpoint) IsSibling(o *Endpoint) bool {
	return e != o &&
		e.IP.IsValid() && o.IP.IsValid() &&
		e.Configured.URL == o.Configured.URL &&
		e.Configured.Region == o.Configured.Region
}

// UpdateReachable takes addresses that cannot be reached out of use while another one can
// be. If none can, all stay in use and their breakers decide, as for any endpoint. It
// reports whether the number of addresses that share the weight has changed, so that the
// balancers have to be made again.
func (all Siblings) UpdateReachable(now time.Time) (sharingChanged bool) {
	anyOK := slices.ContainsFunc(all, func(e *Endpoint) bool { return e.health.connectivity.ok() })
	for _, e := range all {
		c := &e.health.connectivity
		if f := c.fault.Load(); f != nil && anyOK {
			e.State.SetUnreachable(now, f.reason)
		} else {
			e.State.SetReachable(now)
		}
		leftOut := anyOK && c.neverReached()
		sharingChanged = sharingChanged || leftOut != (e.Sharing == 0)
	}
	return sharingChanged
}

// Share sets Place.Sharing for the addresses of one host name. endpoints are those that
// exist at these places already, nil for new ones. An address that could never be reached
// gets no share if another one could: a host may have IPv6 addresses although this node
// has no IPv6.
func Share(places []Address, endpoints []*Endpoint) {
	anyOK := slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return e != nil && e.health.connectivity.ok() })
	leftOut := func(i int) bool {
		return anyOK && endpoints[i] != nil && endpoints[i].health.connectivity.neverReached()
	}
	sharing := 0
	for i := range places {
		if !leftOut(i) {
			sharing++
		}
	}
	for i := range places {
		if !leftOut(i) {
			places[i].Sharing = sharing
		}
	}
}

// Alternatives returns the siblings of e that a request may go to if e cannot be reached,
// except those in tried. Usable ones come first; the others are out of use only because
// they could not be reached, which may have changed.
func (all Siblings) Alternatives(e *Endpoint, tried []*failover.Endpoint) []*Endpoint {
	var usable, unreachable []*Endpoint
	for _, o := range all {
		switch {
		case o == e || slices.Contains(tried, o.State):
		case o.State.Usable() && o.Sharing > 0:
			usable = append(usable, o)
		case o.State.OnlyUnreachable():
			unreachable = append(unreachable, o)
		}
	}
	return append(usable, unreachable...)
}

// OtherReachedError is returned if an address could not be reached, but a sibling could.
// Nothing of the request was sent, so it goes to that sibling without counting as a retry.
type OtherReachedError struct{ Endpoint *Endpoint }

// Error implements error.
func (r *OtherReachedError) Error() string { return "another address of the name was reached" }

var errSlow = errors.New("no connection yet when another address had one")

// defaultTimeout limits a connection that is opened beside others, if nothing else does.
const defaultTimeout = 30 * time.Second

// Dial opens a connection that speaks HTTP/1.1. If that fails or takes long, it also tries
// the alternatives. If one of these is reached first, its pool gets the connection, and
// the error is an OtherReachedError.
func (e *Endpoint) Dial(ctx context.Context, alternatives []*Endpoint) (net.Conn, error) {
	if len(alternatives) == 0 {
		return e.DialHTTP1(ctx)
	}
	all := append(Siblings{e}, alternatives...)
	c, i, err := dial.Race(ctx, e.node.Spawn, len(all), func(ctx context.Context, i int) (net.Conn, error) {
		// A connection is not cancelled when another one is there first: its result shows
		// whether the address can be reached.
		by, bounded := ctx.Deadline()
		if !bounded {
			by = time.Now().Add(defaultTimeout)
		}
		ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), by)
		defer cancel()
		return all[i].DialHTTP1(ctx)
	}, func(i int, c net.Conn) { all[i].keep(c) })
	if err != nil || i == 0 {
		return c, err
	}
	all[i].keep(c)
	return nil, all.otherReached(i)
}

// keep puts a new connection into the pool.
func (e *Endpoint) keep(c net.Conn) {
	now := time.Now()
	if kept, err := upstream.NewConn(c, upstream.Lifetime(now), e.node.Conns); err == nil {
		e.Pool.Put(kept, now)
	}
}

// reservation is a reserved exchange on an HTTP/2 connection.
type reservation struct {
	conn  *upstream.HTTP2Conn
	fresh bool // the connection was opened for it
}

// ReserveHTTP2 reserves an exchange on an HTTP/2 connection. It uses the alternatives as
// Dial does.
func (e *Endpoint) ReserveHTTP2(
	ctx context.Context,
	alternatives []*Endpoint,
) (c *upstream.HTTP2Conn, fresh bool, err error) {
	if len(alternatives) == 0 {
		return e.HTTP2.Reserve(ctx)
	}
	all := append(Siblings{e}, alternatives...)
	cancel := func(_ int, r reservation) {
		r.conn.CancelReserve()
		r.conn.Release()
	}
	r, i, err := dial.Race(ctx, e.node.Spawn, len(all), func(ctx context.Context, i int) (r reservation, err error) {
		r.conn, r.fresh, err = all[i].HTTP2.Reserve(ctx)
		return r, err
	}, cancel)
	if err != nil || i == 0 {
		return r.conn, r.fresh, err
	}
	cancel(i, r)
	return nil, false, all.otherReached(i)
}

// otherReached records that sibling i was reached before the first one, and returns the
// error for it.
func (all Siblings) otherReached(i int) error {
	if c := &all[0].health.connectivity; c.fault.Load() == nil {
		c.fail(errSlow, false)
	}
	if all.UpdateReachable(time.Now()) {
		all[0].node.SharingChanged()
	}
	return &OtherReachedError{Endpoint: all[i]}
}

// Summary returns the state of a host name with several addresses: that of its best
// address. The reason also lists the others that are out of use.
func (all Siblings) Summary(now time.Time) failover.State {
	best := failover.State{Status: failover.Open + 1}
	var reasons []string
	for _, e := range all {
		state := e.Status(now)
		if state.Status < best.Status {
			best = state
		}
		if state.Status != failover.Closed && (!e.health.connectivity.neverReached() || !e.State.OnlyUnreachable()) {
			reasons = append(reasons, e.IP.String()+": "+state.Reason)
		}
	}
	best.Reason = strings.Join(reasons, "; ")
	return best
}

// Verdict combines the verdicts on single addresses, of which there must be one, into one
// for the whole URL.
func (all Siblings) Verdict(single []failover.Verdict) failover.Verdict {
	v := single[0]
	v.Address = failover.AllAddresses
	if len(single) < len(all) {
		v.Open = false // some addresses have no verdict, so nothing is wrong with them
	}
	for _, of := range single {
		v.Open = v.Open && of.Open
		if of.Check == failover.CheckUp || v.Check == failover.CheckUnknown {
			v.Check = of.Check
		}
	}
	if !v.Open && v.Check != failover.CheckDown {
		v.Reason = ""
	}
	return v
}
