package dataplane

import (
	"net/netip"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http3"
	"github.com/meshgw/meshgw/internal/auth"
)

// h3Conn is a client's connection that speaks HTTP/3. It implements trackedConn and http3.Handler.
type h3Conn struct {
	port        *h3Port
	conn        *http3.Conn
	serverName  string
	clientCert  *auth.Certificate // verified; nil if the client has presented none
	idleTimeout time.Duration
	resets      resets

	lastMu      sync.Mutex // guards lastRequest
	lastRequest []byte     // the ID of the last request that has ended; empty if its response was cut off
}

// Admit implements http3.Acceptor. A client that is refused this early uses TCP instead.
func (p *h3Port) Admit(from netip.Addr) bool {
	s := p.server
	if p.isRemoved.Load() || s.http3.isRefusing.Load() {
		return false
	}
	refused := "proxy_header"
	if !s.hidesClients(from) {
		refused = s.clients.refusesHandshake(s.settings.Load().limitedAs(from))
	}
	if refused != "" {
		s.metrics.connsClosed.WithLabelValues(refused).Inc()
	}
	return refused == ""
}

// hidesClients reports whether peer is a load balancer that must send PROXY headers. QUIC has no such header, so bans
// and address lists would see the balancer's address instead of the client's.
func (s *Server) hidesClients(peer netip.Addr) bool {
	return exchange.ContainsAddr(s.settings.Load().ProxyProtocol, peer)
}

// Open implements http3.Acceptor.
func (p *h3Port) Open(conn *http3.Conn) http3.Handler {
	s := p.server
	state := conn.TLS()
	settings := s.settings.Load()
	h := &h3Conn{
		port:        p,
		conn:        conn,
		serverName:  state.ServerName,
		clientCert:  clientCertificate(state),
		idleTimeout: settings.IdleTimeout,
	}
	peer := conn.Peer()
	if settings.identity.CarriesManyClients(peer) {
		h.idleTimeout = settings.ProxyIdleTimeout
	}
	from := settings.limitedAs(peer)
	if !s.addOrProbe(from, func() string { return s.clients.add(h, from) }) {
		return nil
	}
	if h.clientCert != nil {
		s.clients.addCertified(h)
	}
	// A change during the handshake has missed the connection, because it was not registered yet.
	if p.isRemoved.Load() || (h.clientCert != nil && !h.hasTrustedCA(s.cfg.Now())) {
		s.clients.remove(h)
		return nil
	}
	return h
}

// Closed implements http3.Handler. It logs a last response that has not arrived, as servedConn.reportLoss does.
func (h *h3Conn) Closed() {
	s := h.port.server
	if unacked := h.conn.Unacknowledged(); unacked > 0 && len(h.lastRequest) > 0 {
		s.settings.Load().recorder.WriteLoss(h.lastRequest, h.conn.Peer(), unacked)
	}
	s.clients.remove(h)
}

// requestEnded records the last request, whose response was sent unless err is set.
func (h *h3Conn) requestEnded(id []byte, err error) {
	h.lastMu.Lock()
	defer h.lastMu.Unlock()
	h.lastRequest = h.lastRequest[:0]
	if err == nil {
		h.lastRequest = append(h.lastRequest, id...)
	}
}

// Serve implements http3.Handler.
func (h *h3Conn) Serve(stream *http3.Stream) {
	s := h.port.server
	peer := h.conn.Peer() // read for each request, because a client can move to another address
	switch {
	case s.hidesClients(peer):
		h.conn.Abort()
		return
	case stream.IsCancelled():
		h.countResets(unservedCost)
		return
	}
	f, ok := s.h3Pool.Get().(*downstreamH3)
	if !ok {
		f = newDownstreamH3(s)
	}
	f.serve(h, stream, peer)
	if f.disconnect.HasClosed() {
		h.countResets(1 - min(1, time.Since(f.x.Start).Seconds()/earlyReset.Seconds()))
	} else if h.resets.nonZero.Load() {
		h.countResets(-1)
	}
	if !f.x.GRPC && !f.expectsContinue.Load() { // Chromium reads the response only once it has sent the whole body
		stream.Drain(lingerBytes, lingerSilence, time.Now().Add(s.lingerLimit()))
	}
	f.reset()
	s.h3Pool.Put(f)
}

// countResets closes the connection of a client that cancels too many requests early, as HTTP/2 does.
func (h *h3Conn) countResets(more float64) {
	if h.resets.add(more, time.Now()) >= maxResets {
		h.conn.Abort()
	}
}

func (h *h3Conn) acceptedBy() any { return h.port }

func (h *h3Conn) hasTrustedCA(now time.Time) bool {
	return isStillTrusted(h.port.TLS, h.conn.TLS(), now)
}

// leave waits for a client that may still be receiving only while the node accepts other clients. That wait rests on
// an estimate, which does not justify making the other clients wait too.
func (h *h3Conn) leave(now time.Time, _ bool) (closed, busy bool) {
	progress := h.conn.Leave(now)
	isWorthWaiting := progress == http3.Delivering && now.Before(h.port.server.lastRequestsFrom())
	return progress == http3.Closed, progress == http3.Serving || isWorthWaiting
}

func (h *h3Conn) expire(now time.Time) { h.conn.Expire(now, h.idleTimeout) }

func (h *h3Conn) abort() { h.conn.Abort() }

func (h *h3Conn) reset() { h.conn.Abort() }

func (h *h3Conn) idleSince() int64 { return momentOrZero(h.conn.IdleSince()) }

// closeUnused spares a connection that was in use within slowAfter or whose client is steady, because QUIC does not say
// whether the client is still receiving.
func (h *h3Conn) closeUnused(now time.Time) bool {
	since := h.conn.IdleSince()
	if since.IsZero() || now.Sub(since) < slowAfter || h.conn.IsSteady(now) {
		return false
	}
	h.port.server.spawn(h.conn.Evict)
	return true
}

func (h *h3Conn) slowSince(time.Time) int64 {
	_, all := h.conn.StalledSince()
	return momentOrZero(all)
}

func (h *h3Conn) holdsMemorySince(time.Time) int64 {
	first, _ := h.conn.StalledSince()
	return momentOrZero(first)
}

// dropSlow leaves the connection open, so it counts each of the requests as a slow client.
func (h *h3Conn) dropSlow(_, then time.Time) (freed int64, closed bool) {
	requests, freed := h.conn.ResetStalled(then)
	h.port.server.metrics.countEvicted(0, requests)
	return freed, false
}

func (*h3Conn) cost() int64 { return quicConnCost }

func (*h3Conn) socketMemory() int64 { return 0 }
