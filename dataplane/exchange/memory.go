package exchange

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
)

// ReserveResponse counts cost bytes for a response that a slow client may hold for long, and reports whether they fit.
// If they do not fit at once, it waits while the node disconnects slow clients. length is negative if it is unknown.
// buffered returns how many bytes have arrived from the endpoint and wait to be read, and is nil without an endpoint.
// Requests of other gateways do not wait, since these can try elsewhere.
func (x *Exchange) ReserveResponse(cost, length int64, buffered func() int64) bool {
	if x.Memory.TakeForResponse(cost, length, x.Priority) {
		return true
	}
	r := budget.Response{
		Cost:     cost,
		Priority: x.Priority,
		Length:   length,
		Buffered: buffered,
		HasLeft:  x.Disconnect.HasClosed,
	}
	if x.Link {
		return x.Memory.TakeAsArrived(r)
	}
	x.Disconnect.WatchStream(time.Now())
	defer x.Disconnect.Stop()
	return x.Memory.Await(r)
}
