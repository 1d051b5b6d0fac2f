package exchange

import "github.com/meshgw/meshgw/dataplane/protocol/message"

// IsErrorOfGateway reports whether the response of the last attempt is an error that another gateway of the
// mesh has made, and not a response of its endpoints.
func (x *Exchange) IsErrorOfGateway() bool {
	if x.Attempt.Endpoint.Gateway == "" {
		return false
	}
	_, count := message.Named(x.Attempt.Response.Fields, "x-meshgw-error")
	return count > 0
}
