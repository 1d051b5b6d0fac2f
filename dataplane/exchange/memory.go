package exchange

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
)

// ReserveResponse counts cost bytes for a response that a slow client may hold for long, and reports whether they fit.
// If they do not fit at once, it waits while the node disconnects slow clients. length is negative if it is unknown.
// Requests of other gateways do not wait, since these can try elsewhere.
func (x *Exchange) ReserveResponse(cost, length int64) bool {
	if x.Memory.Take(cost, x.Priority) {
		return true
	}
	if x.Link {
		return false
	}
	r := budget.Response{Cost: cost, Priority: x.Priority, Length: length, HasLeft: x.Disconnect.HasClosed}
	if conn := x.Attempt.Conn; conn != nil {
		r.Buffered = conn.SocketMemory
	}
	x.Disconnect.WatchStream(time.Now())
	defer x.Disconnect.Stop()
	return x.Memory.Await(r)
}
