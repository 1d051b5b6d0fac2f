package respond

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/message"
)

// SendGathered sends a gathered response. Its headers are treated like the headers of an upstream:
// the gateway adds to them, as with Vary for CORS.
func (rs *Responder) SendGathered(x *exchange.Exchange, fields []message.Field, body []byte) {
	x.Result.Status = 200
	rs.writeLocal(x, rs.Headers.ResponseFields(x, nil, fields), body, false)
}
