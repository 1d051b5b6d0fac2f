// Package http3 serves HTTP/3 (RFC 9114) to clients. It is the only package that uses quic-go, which provides QUIC and
// QPACK. Start reading at Listener.
//
// The frames of HTTP/3 are read here, and not by quic-go's server for net/http. A request therefore keeps the order of
// its headers and passes the same checks as over HTTP/2, and a stream counts against the memory budget from its first byte.
package http3

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/meshgw/meshgw/dataplane/budget"
)

// Protocol is the name of HTTP/3 in ALPN.
const Protocol = "h3"

// What handshakes and requests count for in the memory budget, in bytes.
const (
	handshakeCost = 96 << 10
	streamCost    = 12 << 10 // in addition to the basic cost of a request
)

const (
	// Anybody can send a first packet with a forged address. While unverifiedHandshakes are in progress, further clients
	// must first prove their address with a Retry packet, which costs them a round trip and the node no memory.
	unverifiedHandshakes = 32
	maxHandshakes        = 512

	maxStreams    = 256 // concurrent requests of a connection
	maxUniStreams = 8   // HTTP/3 needs three, and clients open a few more to test for extensions

	handshakeSilence = 5 * time.Second // the whole handshake may take twice as long
	pingAfter        = 15 * time.Second
	maxSilence       = 3 * pingAfter // a client that is silent for this long counts as gone

	connIDBytes = 8

	// Every path that QUIC can use carries packets of this size, even through a tunnel. Larger sizes are probed later.
	firstPacketSize = 1200
)

var errRefused = errors.New("the listener accepts no connection now")

// HandshakeResult is how a client's attempt to connect has ended.
type HandshakeResult string

// The results of a handshake.
const (
	Completed HandshakeResult = "completed"
	Failed    HandshakeResult = "failed"
	Refused   HandshakeResult = "refused"
)

// Config configures a Listener.
type Config struct {
	ResetKey       [32]byte // see RFC 9000, section 10.3; no other listener may have the same key
	HeadLimit      int      // bytes of a request's headers
	HeadTimeout    time.Duration
	Memory         *budget.Budget // may be nil
	CountHandshake func(HandshakeResult)
}

// Acceptor decides about new connections. One Acceptor makes all decisions about a connection.
type Acceptor interface {
	// Admit reports whether a handshake may begin. The address may be forged.
	Admit(from netip.Addr) bool
	// SecureFor returns the TLS settings for a handshake. They must negotiate Protocol.
	SecureFor(*tls.ClientHelloInfo) (*tls.Config, error)
	// Open is called after the handshake. It returns nil to refuse the connection. Otherwise the caller keeps track of
	// the connection, and calls Conn.Expire from time to time.
	Open(*Conn) Handler
}

// Handler serves the requests of one connection.
type Handler interface {
	// Serve is called in a goroutine for each request. If it returns without Stream.End, the stream is reset.
	Serve(*Stream)
	// Closed is called once, after the connection and all its requests have ended.
	Closed()
}

// Listener serves the connections of one UDP socket. It is safe for concurrent use.
type Listener struct {
	cfg        Config
	transport  *quic.Transport
	accepted   *quic.Listener
	encoders   sync.Pool // *encoder
	handshakes atomic.Int64
	acceptor   atomic.Pointer[Acceptor]
	isClosed   atomic.Bool
}

// Listen begins to answer the handshakes at socket. The caller must call Run.
func Listen(socket net.PacketConn, acceptor Acceptor, cfg Config) (*Listener, error) {
	// quic-go would write a line that is not in the format of the log. The doctor reports a small buffer instead.
	if err := os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true"); err != nil {
		return nil, err
	}
	l := &Listener{cfg: cfg}
	l.SetAcceptor(acceptor)
	l.encoders.New = func() any { return newEncoder() }
	l.transport = &quic.Transport{
		Conn:               socket,
		ConnectionIDLength: connIDBytes,
		StatelessResetKey:  (*quic.StatelessResetKey)(&cfg.ResetKey),
		ConnContext:        l.beginHandshake,
		VerifySourceAddress: func(net.Addr) bool {
			return l.handshakes.Load() >= unverifiedHandshakes || cfg.Memory.IsTight()
		},
	}
	var err error
	secure := &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: secureFor}
	l.accepted, err = l.transport.Listen(secure, quicConfig())
	return l, err
}

func quicConfig() *quic.Config {
	return &quic.Config{
		HandshakeIdleTimeout:           handshakeSilence,
		MaxIdleTimeout:                 maxSilence,
		KeepAlivePeriod:                pingAfter,
		InitialStreamReceiveWindow:     streamWindow,
		MaxStreamReceiveWindow:         maxStreamWindow,
		InitialConnectionReceiveWindow: connWindow,
		MaxConnectionReceiveWindow:     connWindow,
		InitialPacketSize:              firstPacketSize,
		MaxIncomingStreams:             maxStreams,
		MaxIncomingUniStreams:          maxUniStreams,
		RequireStreamCreditRelease:     true, // a client cannot exceed maxStreams by resetting requests that are still being served
	}
}

// Run serves connections until Close is called or the socket fails. All its goroutines have ended when it returns, and
// the socket is closed.
func (l *Listener) Run() error {
	var running sync.WaitGroup
	defer running.Wait()
	defer l.Close()
	for {
		accepted, err := l.accepted.Accept(context.Background())
		if err != nil {
			if l.isClosed.Load() {
				return nil
			}
			return err
		}
		now := time.Now()
		c := &Conn{listener: l, quic: accepted, streams: map[*Stream]struct{}{}, idleSince: now, answeredAt: now}
		running.Go(c.serve)
	}
}

// Close closes the socket. The connections that are left end without a word to their clients.
func (l *Listener) Close() {
	l.isClosed.Store(true)
	_ = l.transport.Close()
	_ = l.transport.Conn.Close()
}

// SetAcceptor replaces the Acceptor for the handshakes that begin from now on.
func (l *Listener) SetAcceptor(acceptor Acceptor) { l.acceptor.Store(&acceptor) }

// handshake is in the context of each connection, under handshakeKey.
type handshake struct {
	listener *Listener
	acceptor Acceptor
	hasEnded atomic.Bool
}

type handshakeKey struct{}

func handshakeOf(ctx context.Context) *handshake {
	return ctx.Value(handshakeKey{}).(*handshake) // beginHandshake has set it
}

// beginHandshake counts a handshake, or refuses it.
func (l *Listener) beginHandshake(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	h := &handshake{listener: l, acceptor: *l.acceptor.Load()}
	isBusy := l.handshakes.Load() >= maxHandshakes || l.cfg.Memory.IsCrowded()
	if isBusy || !h.acceptor.Admit(addrOf(client.RemoteAddr)) {
		l.cfg.CountHandshake(Refused)
		return nil, errRefused
	}
	l.handshakes.Add(1)
	l.cfg.Memory.Add(handshakeCost)
	context.AfterFunc(ctx, func() { h.end(Failed) })
	return context.WithValue(ctx, handshakeKey{}, h), nil
}

func secureFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	return handshakeOf(hello.Context()).acceptor.SecureFor(hello)
}

// end stops counting the handshake as in progress. Only the first call has an effect.
func (h *handshake) end(result HandshakeResult) {
	if !h.hasEnded.Swap(true) {
		h.listener.handshakes.Add(-1)
		h.listener.cfg.Memory.Add(-handshakeCost)
		h.listener.cfg.CountHandshake(result)
	}
}

func addrOf(addr net.Addr) netip.Addr {
	if udp, ok := addr.(*net.UDPAddr); ok {
		return udp.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.IPv6Unspecified()
}
