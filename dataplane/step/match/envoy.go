package match

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// envoyHeader marks the requests of an Envoy that meshgw-xds configures. X-Forwarded-For then has only the client's
// address.
const envoyHeader = "x-meshgw-envoy"

// CarriesManyClients reports whether ip is that of a trusted proxy or an Envoy. The bounds on the connections of one
// client do not apply to such a peer.
func (id *Identifier) CarriesManyClients(ip netip.Addr) bool {
	return id.IsTrustedProxy(ip) || exchange.ContainsAddr(id.Envoys, ip)
}

// takeClientFromEnvoy treats a marked request as if its client had connected to the node, and reports whether the request
// may continue. Unlike a trusted proxy, an Envoy vouches for no other header, so it need not know which headers the node
// would believe.
//
// The request of an unlisted Envoy is rejected. Otherwise its clients would pass every address list that the Envoy passes.
//
// A trusted proxy passes the mark on from its clients, who would thereby shed the tenant that it names. If both settings
// list the peer, it is therefore an Envoy only if the network of the Envoys is the narrower one.
func (id *Identifier) takeClientFromEnvoy(x *exchange.Exchange) bool {
	if _, count := message.Named(x.Fields, envoyHeader); count == 0 {
		return true
	}
	switch asEnvoy := longestPrefix(id.Envoys, x.Peer); {
	case asEnvoy < 0:
		return x.Result.Reject(problem.Error{
			Code:   problem.Denied,
			Detail: "The request comes from an Envoy whose address is not in the node setting --envoys.",
		})
	case asEnvoy <= longestPrefix(id.TrustedProxies, x.Peer):
		return x.Result.Reject(problem.Error{
			Code: problem.Denied,
			Detail: "The request has the header of an Envoy, but comes from a trusted proxy. " +
				"List an Envoy in --envoys with a narrower network than in --trusted-proxies.",
		})
	}
	address, count := x.Find(message.XForwardedFor)
	client, ok := exchange.ParseForwardedAddr(address)
	if !ok || count > 1 || bytes.ContainsRune(address, ',') { // the zone of an IPv6 address could hide a list
		return x.Result.Reject(*problem.Invalid(400, "Envoy must send exactly one address in X-Forwarded-For."))
	}
	scheme, _ := x.Find(message.XForwardedProto)
	x.Peer = client
	x.PeerHeaders = nil
	x.Client = client
	x.Trusted = false
	x.Secure = string(scheme) == "https"
	x.HTTPS = x.Secure

	// Envoy shares its connection between clients, so nothing that belongs to the connection may count for this client.
	x.Private = nil
	x.ClientCert = nil
	x.ConnCert = nil

	// A subrequest inherits the new peer, and must not be checked again.
	isMark := func(f message.Field) bool { return message.EqualFold(f.Name, envoyHeader) }
	x.Fields = slices.DeleteFunc(x.Fields, isMark)
	return true
}

// longestPrefix returns the length of the narrowest network that contains ip, or -1 if there is none.
func longestPrefix(networks []netip.Prefix, ip netip.Addr) int {
	longest := -1
	for _, n := range networks {
		if n.Contains(ip) {
			longest = max(longest, n.Bits())
		}
	}
	return longest
}
