package headers

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// editLocation applies the rule's response_location to the Location headers among fields. The old values are not
// overwritten, because a cache may own them.
func (h *Writer) editLocation(x *exchange.Exchange, fields []message.Field) {
	appendPart := func(b []byte, p *routetable.Part) []byte { return h.appendPart(b, x, p) }
	for i := range fields {
		if f := &fields[i]; message.EqualFold(f.Name, "location") {
			begin := len(x.Scratch.EditValues)
			x.Scratch.EditValues = x.Route.RewriteLocation(x.Scratch.EditValues, f.Value, appendPart)
			f.Value = x.Scratch.EditValues[begin:]
		}
	}
}
