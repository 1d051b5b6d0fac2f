// Package nameserver serves the mesh's DNS zone over UDP and TCP, and distributes the TXT values of ACME challenges to
// the name servers. Package dnszone computes the answers. Read server.go first.
package nameserver

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/nameserver/dnszone"
)

const (
	// maxQuery is the size in bytes of the largest query. Real queries have a few hundred bytes, even with padding.
	maxQuery = 4096

	// errorPause keeps a loop from spinning while its socket fails, for example for lack of file descriptors.
	errorPause = 50 * time.Millisecond
)

// Config describes a name server.
type Config struct {
	Packets net.PacketConn
	Streams net.Listener

	RateLimit  int     // the UDP responses per second for one network; zero means no limit
	CPUs       float64 // the number of processors that the node may use
	Challenges *Challenges
	Metrics    *Metrics
}

// Server answers DNS queries from memory. It does not use dns.Server, which starts a goroutine for every datagram, and
// so would let a flood take all memory.
type Server struct {
	cfg         Config
	zone        atomic.Pointer[dnszone.Zone]
	limiter     *rateLimiter
	budget      *cpuBudget
	connections connections
}

// New returns a server that owns the sockets of cfg.
func New(cfg Config) *Server {
	return &Server{cfg: cfg, limiter: newRateLimiter(cfg.RateLimit), budget: newCPUBudget(cfg.CPUs)}
}

// SetZone replaces the answers. It must be called once before Run.
func (s *Server) SetZone(zone *dnszone.Zone) { s.zone.Store(zone) }

// Run answers queries until ctx ends.
func (s *Server) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { s.serveUDP(ctx) })
	running.Go(func() { s.serveTCP(ctx) })
	<-ctx.Done()
	s.Close()
	running.Wait()
}

// Close closes the sockets. It may be called more than once.
func (s *Server) Close() {
	_ = s.cfg.Packets.Close()
	_ = s.cfg.Streams.Close()
}

// serveUDP answers one datagram after the other. The socket's buffer is the only queue.
func (s *Server) serveUDP(ctx context.Context) {
	socket := newDatagramSocket(s.cfg.Packets)
	in := make([]byte, maxQuery)
	out := make([]byte, maxQuery)
	for {
		n, client, err := socket.read(in)
		if err != nil {
			if errors.Is(err, net.ErrClosed) || !loop.Pause(ctx, errorPause) {
				return
			}
			continue
		}
		began := time.Now()
		if response := s.respondUDP(in[:n], client, began, out); response != nil {
			socket.reply(response)
		}
		s.rest(ctx, began)
	}
}

// respondUDP applies the rate limit, and returns the response or nil.
func (s *Server) respondUDP(message []byte, client net.Addr, now time.Time, buffer []byte) []byte {
	verdict := s.limiter.admit(networkOf(client), now)
	if verdict == drop {
		s.cfg.Metrics.udp.limited.Inc()
		return nil
	}
	return s.respond(dnszone.Query{Message: message, Truncate: verdict == truncate}, &s.cfg.Metrics.udp, buffer)
}

// respond returns the response to a query or nil, and counts the query.
func (s *Server) respond(q dnszone.Query, counters *counters, buffer []byte) []byte {
	q.Challenges = s.cfg.Challenges.Values()
	q.Random = rand.IntN
	response, rcode := s.zone.Load().Respond(q, buffer)
	switch {
	case q.Truncate:
		counters.limited.Inc()
	case response == nil:
		counters.ignored.Inc()
	default:
		counters.byRcode[rcode].Inc()
	}
	return response
}

// rest pauses after a query if queries have used up their share of the CPU.
func (s *Server) rest(ctx context.Context, began time.Time) {
	if pause := s.budget.spend(began, time.Now()); pause > 0 {
		loop.Pause(ctx, pause)
	}
}

// networkOf returns the network to which limits apply. The sizes are those that BIND uses.
func networkOf(client net.Addr) netip.Prefix {
	var address netip.Addr
	if a, ok := client.(interface{ AddrPort() netip.AddrPort }); ok {
		address = a.AddrPort().Addr().Unmap()
	}
	bits := 56
	if address.Is4() {
		bits = 24
	}
	network, _ := address.Prefix(bits) // the length is valid for the family
	return network
}

// datagramSocket sends each reply to the sender of the last datagram, from the address to which that datagram was sent.
type datagramSocket struct {
	conn     net.PacketConn
	wildcard *net.UDPConn // set if conn listens on all addresses, where the kernel might choose another source address
	client   net.Addr
	session  *dns.SessionUDP
}

func newDatagramSocket(conn net.PacketConn) *datagramSocket {
	s := &datagramSocket{conn: conn}
	if udp, ok := conn.(*net.UDPConn); ok && udp.LocalAddr().(*net.UDPAddr).IP.IsUnspecified() {
		// The socket may have only one of the families.
		_ = ipv4.NewPacketConn(udp).SetControlMessage(ipv4.FlagDst, true)
		_ = ipv6.NewPacketConn(udp).SetControlMessage(ipv6.FlagDst, true)
		s.wildcard = udp
	}
	return s
}

func (s *datagramSocket) read(buffer []byte) (n int, client net.Addr, err error) {
	if s.wildcard == nil {
		n, s.client, err = s.conn.ReadFrom(buffer)
		return n, s.client, err
	}
	if n, s.session, err = dns.ReadFromSessionUDP(s.wildcard, buffer); err != nil {
		return 0, nil, err
	}
	return n, s.session.RemoteAddr(), nil
}

// reply ignores errors, because a client repeats a query that gets no response.
func (s *datagramSocket) reply(response []byte) {
	if s.wildcard == nil {
		_, _ = s.conn.WriteTo(response, s.client)
		return
	}
	_, _ = dns.WriteToSessionUDP(s.wildcard, response, s.session)
}
