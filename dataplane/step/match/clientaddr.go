package match

import (
	"bytes"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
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
	for _, f := range slices.Backward(x.Fields) {
		if f.ID != message.XForwardedFor {
			continue
		}
		for rest := f.Value; len(rest) > 0; {
			comma := bytes.LastIndexByte(rest, ',')
			hop := bytes.Trim(rest[comma+1:], " \t")
			rest = rest[:max(comma, 0)]
			hops++
			ip, ok := parseForwardedAddr(hop)
			if !ok {
				id.warnOfUnreadable(x, hop)
				return canonical.UnknownClient(), hops
			}
			client = ip
			if !id.IsTrustedProxy(ip) {
				return client, hops
			}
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

// parseForwardedAddr parses an address, with or without port and brackets. Azure's Application Gateway appends the port
// to an IPv6 address without brackets. If such an entry is also an address, as 2001:db8::7:4711 is, it is read as one.
func parseForwardedAddr(hop []byte) (netip.Addr, bool) {
	ip, err := netip.ParseAddr(string(bytes.Trim(hop, "[]")))
	if colon := bytes.LastIndexByte(hop, ':'); err != nil && colon >= 0 && isPort(hop[colon+1:]) {
		ip, err = netip.ParseAddr(string(bytes.Trim(hop[:colon], "[]")))
	}
	return ip.Unmap().WithZone(""), err == nil
}

func isPort(text []byte) bool {
	_, err := strconv.ParseUint(string(text), 10, 16)
	return err == nil
}
