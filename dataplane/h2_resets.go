package dataplane

import (
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
)

// It is cheap for a client to open and reset streams, and expensive for a server (CVE-2023-44487,
// rapid reset). Ordinary clients cancel requests, too, for example at a deadline. But their
// requests were open for a while before, which limits how many there can be. So only early resets
// count.
const (
	earlyReset        = 100 * time.Millisecond // a request that is cancelled sooner counts, the more the sooner
	unservedCost      = 0.2                    // cost of a request that was cancelled before it was served
	forgivenPerSecond = 500.0                  // resets/s that are ignored
	maxResets         = 500.0                  // more close the connection
	toleratedResets   = 32.0                   // above this, requests are delayed
	delayPerReset     = 100 * time.Microsecond // for each reset
)

// resets counts the early resets of a client. The count decreases with time and with each request
// that ends normally.
type resets struct {
	nonZero atomic.Bool // count is not 0

	mu    sync.Mutex // guards the rest
	count float64
	at    time.Time // when count was last updated
}

// add adds to the count and returns it. more may be negative.
func (r *resets) add(more float64, now time.Time) float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count = max(0, r.count-forgivenPerSecond*now.Sub(r.at).Seconds()) + more
	r.count = max(0, r.count)
	r.at = now
	r.nonZero.Store(r.count > 0)
	return r.count
}

// forget sets the count to zero.
func (r *resets) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count = 0
	r.nonZero.Store(false)
}

// Ended implements http2.Handler. It closes the connection of a client with too many early resets.
// Other gateways are exempt: they forward requests of many clients, and each of these is checked
// where it connects. So are the Envoys of --envoys, and those that call the rate limit service.
func (h *h2Conn) Ended(stream *http2.Stream, reset bool) {
	s := h.client.server
	h.endedAt.Store(moment(s.pauses.Now()))
	isGateway := h.client.isLink || h.isEnvoy.Load()
	if isGateway || (!reset && !h.resets.nonZero.Load()) {
		return
	}
	if exchange.ContainsAddr(s.settings.Load().identity.Envoys, h.client.peer) {
		return
	}
	now := time.Now()
	more := -1.0
	switch {
	case reset && !stream.Served:
		more = unservedCost
	case reset:
		more = 1 - min(1, now.Sub(stream.Opened).Seconds()/earlyReset.Seconds())
	}
	if before := h.resets.add(more, now) - more; before < maxResets && before+more >= maxResets {
		h.Violated("too_many_resets")
		if !s.settings.Load().identity.CarriesManyClients(h.client.peer) {
			s.clients.cooldown.add(h.client.peer, now)
		}
		h.client.abort()
	}
}

// delayResetter delays the request of a client that has reset many. If the client resets this one,
// too, it does not cost a connection to an endpoint.
func (h *h2Conn) delayResetter(stream *http2.Stream) {
	if h.resets.nonZero.Load() {
		if n := h.resets.add(0, time.Now()); n > toleratedResets {
			stream.AwaitReset(time.Duration(n) * delayPerReset)
		}
	}
	stream.Served = !stream.Failed()
}

const (
	cooldownInterval = time.Second     // between two connections
	maxCooldown      = 5 * time.Second // connections that would have to wait longer are closed
	maxCooldowns     = 4096            // addresses that are stored
)

// cooldown slows clients down that were disconnected for abusing HTTP/2: their address may open one
// connection per second for a while. It is not blocked, since other clients may share it.
type cooldown struct {
	mu   sync.Mutex               // guards the rest
	next map[netip.Addr]time.Time // when the next connection may be served
}

// add starts a cooldown for addr.
func (c *cooldown) add(addr netip.Addr, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.next) >= maxCooldowns {
		// Forget the addresses whose cooldown is over.
		maps.DeleteFunc(c.next, func(_ netip.Addr, next time.Time) bool { return next.Before(now) })
	}
	from := exchange.ClientNetwork(addr)
	next := now.Add(cooldownInterval)
	if len(c.next) < maxCooldowns && next.After(c.next[from]) {
		c.next[from] = next
	}
}

// wait returns how long a connection from addr has to wait; false if too many wait already.
func (c *cooldown) wait(addr netip.Addr, now time.Time) (time.Duration, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	from := exchange.ClientNetwork(addr)
	next := c.next[from]
	switch {
	case next.Before(now): // also if the address has no cooldown
		delete(c.next, from)
		return 0, true
	case next.Sub(now) > maxCooldown:
		return 0, false
	}
	c.next[from] = next.Add(cooldownInterval)
	return next.Sub(now), true
}
