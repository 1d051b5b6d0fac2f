package headers

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/routetable"
)

// Origin returns the URL that the client has asked for, with the values for the placeholders of its rule's rewrite or
// redirect.
func (h *Writer) Origin(x *exchange.Exchange) *routetable.Origin {
	return h.templateOrigin(x, x.UpstreamPath)
}

// templateOrigin is like Origin, for another received path.
func (h *Writer) templateOrigin(x *exchange.Exchange, received []byte) *routetable.Origin {
	origin := x.Origin(-1, x.HTTPS)
	origin.Path = received
	origin.Prefix = PrefixIn(x, received)
	origin.Value = func(p *routetable.Part) []byte { return h.appendPart(nil, x, p) }
	if !x.HasQuery {
		origin.Query = nil
	}
	return &origin
}

func (h *Writer) appendRewrittenHost(b []byte, x *exchange.Exchange) []byte {
	if !x.Route.HasURLTemplate() {
		return append(b, x.Route.RewriteHost...)
	}
	return x.Route.AppendHost(b, h.Origin(x))
}
