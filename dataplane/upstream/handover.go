package upstream

import "net"

// Detach returns the connection below c, whose exchange has become a tunnel. Registry.Abort no longer closes it, so
// that the caller decides how it ends. Close must still be called.
func (c *Conn) Detach() net.Conn {
	c.registry.detach(c)
	c.End()
	c.restoreUnread()
	c.received = true // a tunnel is no unanswered request, so DropUnsent must leave its last bytes alone
	return c.Conn
}

// Adopt returns a lease for a tunnel that was opened with the lease of another pool. The tunnel is already open, so it
// is counted even if no slot is free.
func (p *Pool) Adopt(c *Conn) Lease {
	p.mu.Lock()
	p.slots++
	p.mu.Unlock()
	l := Lease{Conn: c, pool: p}
	l.MakeStream()
	return l
}
