package http3

import "time"

// IdleSince returns since when no request has been in progress. It returns the zero time if one is, or if the
// connection has been closed.
func (c *Conn) IdleSince() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.streams) > 0 || c.quic.Context().Err() != nil {
		return time.Time{}
	}
	return c.idleSince
}

// IsSteady reports whether the client may still be reading a complete response at a steady rate.
func (c *Conn) IsSteady(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Before(c.delivery.steadyUntil)
}

// Evict closes the connection because the node needs its resources.
func (c *Conn) Evict() { c.close(excessiveLoad) }

// StalledSince returns since when any request has been waiting for the client, and since when all requests have. A zero
// time means that this is not so.
func (c *Conn) StalledSince() (first, all time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isAnyActive := false
	for s := range c.streams {
		since := s.stalledSince()
		if since.IsZero() {
			isAnyActive = true
			continue
		}
		if first.IsZero() || since.Before(first) {
			first = since
		}
		if since.After(all) {
			all = since
		}
	}
	if isAnyActive {
		return first, time.Time{}
	}
	return first, all
}

// ResetStalled resets the requests that have waited for the client since then. It returns their number, and the least
// number of bytes that they have held.
func (c *Conn) ResetStalled(then time.Time) (requests int, freed int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := range c.streams {
		if since := s.stalledSince(); !since.IsZero() && !since.After(then) {
			s.Reset(excessiveLoad)
			requests++
		}
	}
	return requests, int64(requests) * (streamCost + streamWindow)
}
