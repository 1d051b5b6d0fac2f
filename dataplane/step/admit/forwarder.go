package admit

import (
	"net/netip"
	"slices"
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
	if origin := lastPublicAddr(x.Fields); !origin.IsValid() || admits(x, origin) {
		return true
	}
	a.forwarder.Store(&Forwarder{Peer: x.Peer, At: x.Start})
	return false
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
