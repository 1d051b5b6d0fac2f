package match

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// screenProxyHeaders decides which of the headers that only trusted proxies may send are passed on. Endpoints may believe
// such a header.
func (id *Identifier) screenProxyHeaders(x *exchange.Exchange) {
	if !x.Trusted && x.FieldIDs.Has(message.ClientIdentity) {
		for i := range x.Fields {
			if x.Fields[i].ID == message.ClientIdentity {
				x.Fields[i].ID = message.HopByHop
			}
		}
	}
	if len(id.ForwardedHost)+len(id.ForwardedPrefix)+len(id.ForwardedCert)+len(id.ForwardedHeaders) == 0 {
		return
	}
	for _, name := range [...]string{id.ForwardedHost, id.ForwardedPrefix, id.ForwardedCert} {
		for i := range x.Fields {
			if isForged(x, x.Fields[i].Name, name) {
				x.Fields[i].ID = message.HopByHop
			}
		}
	}
	for _, name := range id.ForwardedHeaders {
		// A forgery is deleted, so that matches, limits and placeholders cannot read it either.
		x.Fields = slices.DeleteFunc(x.Fields, func(f message.Field) bool { return isForged(x, f.Name, name) })
		accept(x, name)
	}
}

// isForged reports whether the header called sent stands for the header called name without coming from a trusted proxy.
// A spelling such as x_real_ip is always forged, because a proxy passes it on from its client.
func isForged(x *exchange.Exchange, sent []byte, name string) bool {
	return message.SharesVariable(sent, name) && (!x.Trusted || !message.EqualFold(sent, name))
}

// accept passes on the header called name, unless it has been dropped. The header may name a user, so it counts as an
// identity, and caches do not share the response. X-Real-IP says no more than X-Forwarded-For.
func accept(x *exchange.Exchange, name string) {
	kind := message.ClientIdentity
	if name == "x-real-ip" {
		kind = message.Other
	}
	for i := range x.Fields {
		if f := &x.Fields[i]; f.ID != message.HopByHop && message.EqualFold(f.Name, name) {
			f.ID = kind
		}
	}
}
