package admit

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// A load balancer that is missing from the trusted proxies would lend its private address to the whole internet. If such
// a peer forwards a request for a public address, that address must therefore pass the address lists too. Any client
// can write the header, so it only ever leads to a refusal.

// sharedAddressSpace is not routed on the internet (RFC 6598). VPNs and some clusters use it as a private network.
var sharedAddressSpace = netip.MustParsePrefix("100.64.0.0/10")

// Forwarder is an untrusted peer whose request was refused because of the address for which it was forwarded.
type Forwarder struct {
	Peer netip.Addr
	At   time.Time
}

// LastForwarder returns the latest Forwarder, or nil.
func (a *Access) LastForwarder() *Forwarder { return a.forwarder.Load() }

// admitsForwarded reports whether the lists that admits checks also accept the address that an untrusted peer reports.
func (a *Access) admitsForwarded(x *exchange.Exchange, admits func(*exchange.Exchange, netip.Addr) bool) bool {
	if x.Trusted || x.Link || isPublic(x.Peer) {
		return true
	}
	origin := lastPublicAddr(x.Fields)
	if !origin.IsValid() || admits(x, origin) || a.isLocalEnvoy(x, origin) {
		return true
	}
	a.forwarder.Store(&Forwarder{Peer: x.Peer, At: x.Start})
	return false
}

// isLocalEnvoy reports whether a call of the rate limit service comes from this machine, and names this machine as its
// origin. Envoy puts an address of its machine into X-Forwarded-For, also if it connects to a loopback address. The call
// of an Envoy on another machine cannot be distinguished from a stranger's call through a load balancer.
func (a *Access) isLocalEnvoy(x *exchange.Exchange, origin netip.Addr) bool {
	return x.IsForRateLimitService() && a.machine.has(origin, x.Start) && a.machine.has(x.Peer, x.Start)
}

// machineAddrsLifetime keeps requests from asking the kernel for its addresses, which takes longer than a request.
const machineAddrsLifetime = 10 * time.Second

// machineAddrs caches the addresses of this machine. It is safe for concurrent use.
type machineAddrs struct {
	mu     sync.Mutex
	addrs  []net.Addr
	readAt time.Time
}

func (m *machineAddrs) has(ip netip.Addr, now time.Time) bool {
	if ip.IsLoopback() {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Sub(m.readAt) > machineAddrsLifetime {
		m.addrs, _ = net.InterfaceAddrs() // after an error, only loopback addresses are recognized
		m.readAt = now
	}
	return slices.ContainsFunc(m.addrs, func(addr net.Addr) bool {
		own, ok := addr.(*net.IPNet)
		return ok && own.IP.Equal(ip.AsSlice())
	})
}

func tableAdmits(x *exchange.Exchange, ip netip.Addr) bool {
	return x.Table.Compiled.Access().Admits(ip)
}

// routeAdmits checks the route's allow, deny and client_ip. If client_ip fails, the request does not go on to another
// route, because a client could then use the header to escape the guards of its own route.
func routeAdmits(x *exchange.Exchange, ip netip.Addr) bool {
	if !x.Route.AdmitsAddress(ip) {
		return false
	}
	if !slices.ContainsFunc(x.Route.Spec.Match, func(m routetable.Match) bool { return m.ClientIP != nil }) {
		return true
	}
	return routeFor(x, ip) == routeFor(x, x.Client)
}

// routeFor returns the route that the request would match if it came from ip.
func routeFor(x *exchange.Exchange, ip netip.Addr) *routetable.CompiledRoute {
	client := x.Client
	x.Client = ip
	route := x.Table.Compiled.RouteBehindRedirect(&x.Scratch.Match)
	x.Client = client
	return route
}

// lastPublicAddr returns the rightmost public address in X-Forwarded-For, or the zero Addr. A client on the internet
// can only add entries to the left of its own.
func lastPublicAddr(fields []message.Field) netip.Addr {
	for hop := range exchange.ForwardedHops(fields) {
		if ip, ok := exchange.ParseForwardedAddr(hop); ok && isPublic(ip) {
			return ip
		}
	}
	return netip.Addr{}
}

func isPublic(ip netip.Addr) bool {
	return ip.IsGlobalUnicast() && !ip.IsPrivate() && !sharedAddressSpace.Contains(ip)
}
