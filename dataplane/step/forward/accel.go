package forward

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// screenAccelRedirect keeps X-Accel-Redirect from a client, and reports whether the response may be sent. The header
// has an internal path, and a successful response with it lacks the file that the client has asked for.
//
// The header stays if something can still follow it: the route's accel_redirect, the node that has forwarded the
// request, or a trusted proxy such as nginx.
func (fw *Forwarder) screenAccelRedirect(x *exchange.Exchange) bool {
	r := &x.Attempt.Response
	if _, count := message.Named(r.Fields, message.AccelRedirect); count == 0 {
		return true
	}
	spec := x.Route.Spec // nil in the request for an error page
	if x.Link || x.Trusted || (spec != nil && spec.AccelRedirect != nil) {
		return true
	}
	if r.Status/100 != 2 {
		r.Fields = message.DeleteNamed(r.Fields, message.AccelRedirect)
		return true
	}
	fw.discardResponse(x)
	return x.Result.Reject(problem.Error{
		Code:   problem.UpstreamReset,
		Detail: "The response has X-Accel-Redirect, which needs accel_redirect on the route, or a trusted proxy.",
	})
}
