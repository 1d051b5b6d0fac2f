package dataplane

import (
	"net/netip"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// When a process dies, its kernel ends its TCP connections, but nothing ends its QUIC connections. A client that has
// reached its limit of connections therefore gets another one if one of its QUIC connections no longer answers.
const (
	probeTimeout = time.Second
	probePoll    = 10 * time.Millisecond
	maxProbing   = 256 // new connections that wait for a probe; further connections are refused at once
)

// clientCounts counts the connections of each client, if they have a limit. The mutex of clientConns guards it.
type clientCounts struct {
	networkOf map[trackedConn]netip.Addr // see exchange.ClientNetwork
	total     map[netip.Addr]int
	quic      map[netip.Addr][]*h3Conn
	probing   int
}

func (c *clientCounts) init() {
	c.networkOf = map[trackedConn]netip.Addr{}
	c.total = map[netip.Addr]int{}
	c.quic = map[netip.Addr][]*h3Conn{}
}

// isFull reports whether the client at from has reached the limit. An invalid address or a limit of zero means no limit.
func (c *clientCounts) isFull(from netip.Addr, limit int) bool {
	return limit > 0 && from.IsValid() && c.total[exchange.ClientNetwork(from)] >= limit
}

// add counts a connection, and returns false if its client has reached the limit.
func (c *clientCounts) add(conn trackedConn, from netip.Addr, limit int) bool {
	if limit == 0 || !from.IsValid() {
		return true
	}
	if c.isFull(from, limit) {
		return false
	}
	network := exchange.ClientNetwork(from)
	c.networkOf[conn] = network
	c.total[network]++
	if h, isQUIC := conn.(*h3Conn); isQUIC {
		c.quic[network] = append(c.quic[network], h)
	}
	return true
}

// remove undoes add, and reports whether the connection was still counted.
func (c *clientCounts) remove(conn trackedConn) bool {
	network, isCounted := c.networkOf[conn]
	if !isCounted {
		return false
	}
	delete(c.networkOf, conn)
	c.total[network]--
	if c.total[network] == 0 {
		delete(c.total, network)
	}
	if h, isQUIC := conn.(*h3Conn); isQUIC {
		c.quic[network] = slices.DeleteFunc(c.quic[network], func(other *h3Conn) bool { return other == h })
		if len(c.quic[network]) == 0 {
			delete(c.quic, network)
		}
	}
	return true
}

// limitedAs returns peer, or an invalid address if peer is exempt from the limit for each client.
func (s *settings) limitedAs(peer netip.Addr) netip.Addr {
	if s.identity.IsTrustedProxy(peer) {
		return netip.Addr{}
	}
	return peer
}

// refusesHandshake returns why a QUIC connection from an address would be refused, or "". It changes nothing, because
// the address may be forged.
func (c *clientConns) refusesHandshake(from netip.Addr) (refused string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	mayBeDead := func(h *h3Conn) bool { return time.Since(h.conn.AnsweredAt()) >= probeTimeout }
	switch {
	case !c.hasRoomLocked(true):
		return refusedFull
	case c.perClient.isFull(from, c.maxPerIP) && !slices.ContainsFunc(c.perClient.quic[exchange.ClientNetwork(from)], mayBeDead):
		return refusedPerClient
	}
	return ""
}

// beginProbe returns the QUIC connections of a client, unless too many probes are in progress. If it returns any, the
// caller must pass them to Server.closeDead.
func (c *clientConns) beginProbe(from netip.Addr) []*h3Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	suspects := c.perClient.quic[exchange.ClientNetwork(from)]
	if len(suspects) == 0 || c.perClient.probing >= maxProbing {
		return nil
	}
	c.perClient.probing++
	return slices.Clone(suspects)
}

// endProbe stops counting the dead connections for their client. It returns how many of them were still counted.
func (c *clientConns) endProbe(dead []*h3Conn) (removed int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.perClient.probing--
	for _, h := range dead {
		if c.perClient.remove(h) {
			removed++
		}
	}
	return removed
}

// closeDead closes the connections that do not answer within probeTimeout.
func (s *Server) closeDead(suspects []*h3Conn) {
	began := time.Now()
	hasAnswered := make(map[*h3Conn]func() bool, len(suspects))
	for _, h := range suspects {
		hasAnswered[h] = h.conn.Probe()
	}
	for len(suspects) > 0 && s.pauses.Running(began) < probeTimeout {
		time.Sleep(probePoll)
		suspects = slices.DeleteFunc(suspects, func(h *h3Conn) bool { return hasAnswered[h]() })
	}
	s.metrics.connsClosed.WithLabelValues("unresponsive").Add(float64(s.clients.endProbe(suspects)))
	for _, h := range suspects {
		h.abort()
	}
}

// addOrProbe calls add, which registers a connection of the client at from, and reports whether that has succeeded. If
// the client has too many connections, it closes the dead ones and tries again. That can take probeTimeout.
func (s *Server) addOrProbe(from netip.Addr, add func() (refused string)) bool {
	refused := add()
	if refused == refusedPerClient {
		if suspects := s.clients.beginProbe(from); suspects != nil {
			s.closeDead(suspects)
			refused = add()
		}
	}
	if refused != "" {
		s.metrics.connsClosed.WithLabelValues(refused).Inc()
	}
	return refused == ""
}

// serveAfterProbe is like addOrProbe for a listener, which must not wait. It serves or closes conn in the background. It
// returns false and does nothing if there is no connection to probe.
func (s *Server) serveAfterProbe(conn *clientConn, from netip.Addr) bool {
	suspects := s.clients.beginProbe(from)
	if suspects == nil {
		return false
	}
	s.spawn(func() {
		s.closeDead(suspects)
		conn.awaitFirstRequest()
		if refused := s.clients.add(conn, from); refused != "" {
			s.refuse(conn, refused)
			return
		}
		conn.payInAdvance()
		conn.start(false)
	})
	return true
}
