package dial

import (
	"context"
	"net/netip"
	"time"
)

// connectDelay is the time after which the next address is tried as well, while the
// first connection is still being opened (RFC 8305, section 5).
const connectDelay = 250 * time.Millisecond

// Race opens a connection to the first of n addresses that can be reached. It starts with
// address 0, and goes on to the next one after a failure, or after connectDelay. It
// returns the index of the address with its connection, or the error of address 0.
//
// The context of open ends when Race returns. Connections that are opened all the same
// go to late. spawn runs goroutines that may outlast the call.
func Race[Conn any](
	ctx context.Context, spawn func(func()), n int,
	open func(ctx context.Context, i int) (Conn, error), late func(i int, c Conn),
) (c Conn, index int, err error) {
	if n == 1 {
		c, err = open(ctx, 0)
		return c, 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		index int
		conn  Conn
		err   error
	}
	results := make(chan result, n)
	begun := 0
	ended := 0
	begin := func() {
		i := begun
		begun++
		spawn(func() {
			c, err := open(ctx, i)
			results <- result{i, c, err}
		})
	}
	begin()
	next := time.NewTicker(connectDelay)
	defer next.Stop()
	for {
		select {
		case r := <-results:
			ended++
			if r.err == nil {
				if running := begun - ended; running > 0 {
					spawn(func() {
						for range running {
							if r := <-results; r.err == nil {
								late(r.index, r.conn)
							}
						}
					})
				}
				return r.conn, r.index, nil
			}
			if r.index == 0 {
				err = r.err
			}
			if ended == n {
				return c, 0, err
			}
		case <-next.C:
		}
		if begun < n {
			begin()
			next.Reset(connectDelay)
		}
	}
}

// alternate returns addresses with IPv4 and IPv6 taking turns (RFC 8305, section 4), so
// that a family without a route causes little delay.
func alternate(addresses []netip.AddrPort) []netip.AddrPort {
	var first, other []netip.AddrPort
	for _, a := range addresses {
		if a.Addr().Is4() == addresses[0].Addr().Is4() {
			first = append(first, a)
		} else {
			other = append(other, a)
		}
	}
	ordered := make([]netip.AddrPort, 0, len(addresses))
	for i := range max(len(first), len(other)) {
		if i < len(first) {
			ordered = append(ordered, first[i])
		}
		if i < len(other) {
			ordered = append(ordered, other[i])
		}
	}
	return ordered
}
