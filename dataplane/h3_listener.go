package dataplane

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/http3"
)

// HTTP3Listener is a UDP socket at which clients speak HTTP/3.
type HTTP3Listener struct {
	Name   string         // names the Listener whose routes it serves, and whose responses announce it
	Socket net.PacketConn // the Server closes it
	TLS    *tls.Config    // the TLS settings of that Listener

	// ResetKey lets the Server end the connections of an earlier process at this socket. It must be secret, stay the
	// same after a restart, and differ from the key of every other socket.
	ResetKey [32]byte
}

// AddHTTP3 serves the clients of ln while Serve runs, until RemoveHTTP3 is called. Responses announce publicPort, or
// the port of the request's host if publicPort is zero. Another call for the same listener changes only that port.
func (s *Server) AddHTTP3(ln *HTTP3Listener, publicPort int) {
	h := &s.http3
	h.mu.Lock()
	defer h.mu.Unlock()
	port := h.ports[ln]
	if port == nil {
		port = &h3Port{server: s, HTTP3Listener: ln}
		if h.ports == nil {
			h.ports = map[*HTTP3Listener]*h3Port{}
		}
		h.ports[ln] = port
		if h.isServing {
			h.startLocked(port)
		}
	}
	port.publicPort = publicPort
	h.announceLocked()
}

// RemoveHTTP3 refuses new connections at ln. It closes the socket once the requests have ended, and after
// Config.DrainFinish in any case. It does not wait for that.
func (s *Server) RemoveHTTP3(ln *HTTP3Listener) {
	h := &s.http3
	h.mu.Lock()
	defer h.mu.Unlock()
	port := h.ports[ln]
	if port == nil || port.isRemoved.Swap(true) {
		return
	}
	h.announceLocked()
	if port.listener == nil {
		h.dropLocked(port)
		return
	}
	by := time.Now().Add(s.settings.Load().DrainFinish)
	h.running.Go(func() {
		s.clients.finishOf(port, by)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.dropLocked(port)
	})
}

// ReopenHTTP3 is like AddHTTP3 for the socket of a removed listener that has the address of ln. Such a socket stays open
// for its last requests, so the address cannot be bound again. The result is nil if there is no such socket.
func (s *Server) ReopenHTTP3(ln *Listener, publicPort int) *HTTP3Listener {
	h := &s.http3
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, old := range h.ports {
		if old.isRemoved.Load() && old.Socket.LocalAddr().String() == ln.Addr().String() {
			next := &HTTP3Listener{Name: ln.Name, Socket: old.Socket, TLS: ln.TLS, ResetKey: old.ResetKey}
			h.ports[next] = &h3Port{HTTP3Listener: next, server: s, listener: old.listener, publicPort: publicPort}
			old.listener.SetAcceptor(h.ports[next])
			h.announceLocked()
			return next
		}
	}
	return nil
}

// h3Ports are the UDP sockets of a Server. The zero value has none, and costs nothing.
type h3Ports struct {
	announced  atomic.Pointer[altServices] // nil if no socket is open
	isRefusing atomic.Bool                 // the node is stopping, and accepts no clients now
	running    sync.WaitGroup

	mu        sync.Mutex // guards the rest, and the fields of each h3Port
	ports     map[*HTTP3Listener]*h3Port
	isServing bool // Serve runs, and is not about to end
}

// h3Port is the use of a socket by one listener. A removed port can share its socket with the port that has replaced it.
type h3Port struct {
	*HTTP3Listener
	server     *Server
	listener   *http3.Listener // nil until Serve runs
	publicPort int
	isRemoved  atomic.Bool
}

// start serves the sockets that were added before Serve.
func (h *h3Ports) start() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isServing = true
	for _, port := range h.ports {
		h.startLocked(port)
	}
	h.announceLocked()
}

func (h *h3Ports) startLocked(port *h3Port) {
	s := port.server
	listener, err := http3.Listen(port.Socket, port, http3.Config{
		ResetKey:       port.ResetKey,
		HeadLimit:      s.cfg.MaxHeader,
		HeadTimeout:    headTimeout,
		Memory:         s.load.Memory,
		CountHandshake: s.metrics.countHandshake,
	})
	if err != nil {
		port.logFailure(err)
		h.dropLocked(port)
		return
	}
	port.listener = listener
	h.running.Go(func() {
		if err := listener.Run(); err != nil {
			port.logFailure(err)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		maps.DeleteFunc(h.ports, func(_ *HTTP3Listener, p *h3Port) bool { return p.listener == listener })
		h.announceLocked()
	})
}

// close ends all QUIC connections and closes all sockets. Wait for h.running afterwards.
func (h *h3Ports) close(clients *clientConns) {
	for _, conn := range clients.all() {
		if c, isQUIC := conn.(*h3Conn); isQUIC {
			c.conn.Abandon()
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isServing = false
	for _, port := range h.ports {
		h.dropLocked(port)
	}
	h.announceLocked()
}

// dropLocked forgets a port, and closes its socket unless another port uses it.
func (h *h3Ports) dropLocked(port *h3Port) {
	delete(h.ports, port.HTTP3Listener)
	if port.listener == nil {
		_ = port.Socket.Close()
		return
	}
	for _, other := range h.ports {
		if other.listener == port.listener {
			return
		}
	}
	port.listener.Close()
}

// announceLocked publishes which listeners have an open socket.
func (h *h3Ports) announceLocked() {
	var all *altServices
	for _, port := range h.ports {
		if port.listener == nil || port.isRemoved.Load() {
			continue
		}
		if all == nil {
			all = &altServices{}
		}
		(*all)[port.Name] = port.publicPort
	}
	h.announced.Store(all)
}

var errPassthrough = errors.New("the host has tls: passthrough, which needs TCP")

// SecureFor implements http3.Acceptor. It returns the listener's current settings, with HTTP/3 as the
// only protocol.
func (p *h3Port) SecureFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	rule := p.server.table.Load().Compiled.MatchTCP(p.Name, bytes.ToLower([]byte(hello.ServerName)))
	if rule != nil && rule.Passthrough {
		return nil, errPassthrough
	}
	config := p.TLS
	if config.GetConfigForClient != nil {
		own, err := config.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		config = cmp.Or(own, config)
	}
	config = config.Clone()
	config.GetConfigForClient = nil
	config.MinVersion = tls.VersionTLS13
	config.NextProtos = []string{http3.Protocol}
	if verify := config.VerifyConnection; verify != nil {
		config.VerifyConnection = func(state tls.ConnectionState) error {
			err := verify(state)
			p.server.warnOfRevocationList(err)
			return err
		}
	}
	return config, nil
}

func (p *h3Port) logFailure(err error) {
	p.server.log.Error().
		Err(err).
		Str("listener", p.Name).
		Msg("the UDP port of the listener has failed, so clients cannot use HTTP/3")
}
