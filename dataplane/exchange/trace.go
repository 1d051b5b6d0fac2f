package exchange

import "github.com/meshgw/meshgw/dataplane/protocol/ids"

// BeginSideRequest gives x the trace context of a side request that has no Exchange of its own. The caller writes
// that request's headers, and then passes the result to EndSideRequest.
func (x *Exchange) BeginSideRequest() (own ids.Trace) {
	side := x.Trace.ForSideRequest()
	own = x.Trace
	x.Trace = side
	return own
}

// EndSideRequest restores the trace context that BeginSideRequest has returned.
func (x *Exchange) EndSideRequest(own ids.Trace) { x.Trace = own }
