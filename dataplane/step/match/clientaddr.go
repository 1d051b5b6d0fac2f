package match

import (
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/routetable/canonical"
)

const (
	warnEvery      = time.Minute // a proxy that writes one unreadable entry usually writes many
	maxLoggedEntry = 100         // bytes; twice the length of any address with its port
)

// clientBehindProxies returns the rightmost entry of X-Forwarded-For that is not a trusted proxy. If that entry cannot be
// read, the client is unknown. hops is the entry's position from the right, beginning with 1, or 0 for the peer itself.
func (id *Identifier) clientBehindProxies(x *exchange.Exchange) (client netip.Addr, hops int) {
	client = x.Peer
	for hop := range exchange.ForwardedHops(x.Fields) {
		hops++
		ip, ok := exchange.ParseForwardedAddr(hop)
		if !ok {
			id.warnOfUnreadable(x, hop)
			return canonical.UnknownClient(), hops
		}
		client = ip
		if !id.IsTrustedProxy(ip) {
			break
		}
	}
	return client, hops
}

// warnOfUnreadable logs an entry of X-Forwarded-For, at most once in warnEvery.
func (id *Identifier) warnOfUnreadable(x *exchange.Exchange, entry []byte) {
	now := x.Start.UnixNano()
	last := id.warnedAt.Load()
	if now-last < int64(warnEvery) || !id.warnedAt.CompareAndSwap(last, now) {
		return
	}
	id.Log.Warn().
		Stringer("peer", x.Peer).
		Str("client", string(entry[:min(len(entry), maxLoggedEntry)])).
		Msg("the client is unknown and passes no address list, because its entry in X-Forwarded-For is not an address")
}
