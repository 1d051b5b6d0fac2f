package feature

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// RespondForTarget records that a filter responds in place of the target that Proxy.ChooseTarget has chosen. The
// response gets the header changes of that target's share of the split. The upstream's logs and metrics do not count
// the request, because the upstream never receives it.
func RespondForTarget(x *exchange.Exchange) {
	if own := x.Target.Rule; own != nil {
		x.Route = own
	}
	x.Target = nil
}

// DropTarget records that a filter has rejected a request after Proxy.ChooseTarget. The upstream's logs and metrics do
// not count the request.
func DropTarget(x *exchange.Exchange) { x.Target = nil }

// Head has the parts of a request that a filter may change for the upstream.
type Head struct {
	Fields   []message.Field
	Query    []byte
	HasQuery bool
}

// HeadOf returns the current head of a request.
func HeadOf(x *exchange.Exchange) Head { return Head{x.Fields, x.Query, x.HasQuery} }

// ApplyTo makes x carry this head to the upstream. Apply the client's head again in Hook.Response and Hook.Finish, so
// that the later steps see what the client has sent.
func (h Head) ApplyTo(x *exchange.Exchange) {
	x.Fields = h.Fields
	x.Query = h.Query
	x.HasQuery = h.HasQuery
}

// Salvager is a Hook that has a use for the upstream's response even if the client has not received all of it.
type Salvager interface {
	// Salvage is called if the response was not sent completely, and may be called twice. It runs before the
	// connection to the upstream is released, so it may read the rest of the body.
	Salvage(x *exchange.Exchange)
}
