package match

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/message"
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
		dropForgeries(x, name)
	}
	for _, name := range id.ForwardedHeaders {
		dropForgeries(x, name)
		accept(x, name)
	}
}

// dropForgeries drops the header called name unless it comes from a trusted proxy. It always drops spellings such as
// x_real_ip, because a proxy passes them on from its client.
func dropForgeries(x *exchange.Exchange, name string) {
	for i := range x.Fields {
		if f := &x.Fields[i]; message.SharesVariable(f.Name, name) && (!x.Trusted || !message.EqualFold(f.Name, name)) {
			f.ID = message.HopByHop
		}
	}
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
