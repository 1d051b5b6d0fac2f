package exchange

import (
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// SessionEndpointName returns the signed name of the endpoint from the session header, which an auth service may have
// replaced. It returns nil if that header has no wrapped session id.
func (x *Exchange) SessionEndpointName(header string) []byte {
	value, _ := message.Named(x.FieldsFor(header), header)
	name, _ := UnwrapSessionID(value)
	return name
}
