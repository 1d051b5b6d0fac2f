package upstream

import (
	"net"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// Small socket buffers make a fast download cost more CPU time, because the kernel then stops and restarts both
// connections all the time. Large buffers stay full when the client slows down. A node therefore boosts only a few
// downloads at a time, which bounds the memory for the node as a whole.

const (
	maxBoosted     = 4
	budgetPerBoost = 64 << 20 // eight times what the two sockets of a boosted download hold
	minBoosted     = 16 << 20 // bytes that must remain of a body, so that a boost is worth a new connection

	// boostTail is how many bytes before the end of the body the client's usual limit returns. The client's socket
	// would otherwise still be full when another download gets the boost. It is more than the largest write.
	boostTail = 2 << 20
)

// Boost gives the download larger socket buffers if much of the body remains, the client at to is fast, and the node has
// room for that. It is called for each piece of the body.
//
// The connection of a boosted download is not used again. Its window is open at the end, so its receive buffer
// cannot be made smaller without losing packets.
func (r *Response) Boost(to net.Conn) {
	c := r.conn
	if c.boosted == nil {
		if r.Length < minBoosted || r.remaining < minBoosted || c.unread == 0 {
			return
		}
		client, ok := socket.Unwrap(to).(*socket.Conn)
		if !ok || !client.IsFast() || !c.registry.boost(c) {
			return
		}
		c.boosted = client
		r.keepAlive = false
		c.limitUnread(boostedUnread)
	}
	c.boosted.SetBoost(r.remaining > boostTail)
}

// endBoost restores the client's usual limit, because an HTTP/2 connection outlives a download that was canceled.
func (c *Conn) endBoost() {
	if c.boosted != nil {
		c.boosted.SetBoost(false)
		c.boosted = nil
	}
}

// boost counts c as boosted until it is closed. It reports false if the node has no room for that.
func (r *Registry) boost(c *Conn) bool {
	hasRoom := func() bool { return r.boosted.Load() < min(maxBoosted, r.Memory.Limit()/budgetPerBoost) }
	if !hasRoom() || r.Memory.IsTight() { // many downloads ask for each piece, so this does not take the lock
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	entry, isOpen := r.open[c]
	if !isOpen || !hasRoom() {
		return false
	}
	entry.boosted = true
	r.open[c] = entry
	r.boosted.Add(1)
	return true
}
