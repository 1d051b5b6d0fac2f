package respond

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/internal/filter"
)

// SendGRPC responds to a gRPC call with one message, which has its prefix.
//
// Deprecated: The data plane no longer uses it.
func (rs *Responder) SendGRPC(x *exchange.Exchange, body []byte) {
	rs.SendFromFeature(x, filter.GRPCResponse(x, body))
}
