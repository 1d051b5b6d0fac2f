package match

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/message"
)

// clientBehindProxies returns the rightmost address of X-Forwarded-For that is not a trusted proxy,
// and its position from the right, beginning with 1; 0 for the peer itself.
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
			ip, ok := parseForwardedAddr(hop)
			if !ok {
				return client, hops // nothing to its left can be trusted
			}
			hops++
			client = ip
			if !id.IsTrustedProxy(ip) {
				return client, hops
			}
		}
	}
	return client, hops
}

// parseForwardedAddr parses an address, with or without port and brackets.
func parseForwardedAddr(hop []byte) (netip.Addr, bool) {
	if ip, err := netip.ParseAddr(string(bytes.Trim(hop, "[]"))); err == nil {
		return ip.Unmap().WithZone(""), true
	}
	if at, err := netip.ParseAddrPort(string(hop)); err == nil {
		return at.Addr().Unmap().WithZone(""), true
	}
	return netip.Addr{}, false
}
