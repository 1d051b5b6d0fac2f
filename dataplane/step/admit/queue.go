package admit

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/quota"
)

// wait waits for the decision on a delayed request.
func (checker *Limits) wait(x *exchange.Exchange, t quota.Ticket) quota.Decision {
	began := time.Now()
	x.Disconnect.Start(began)
	defer x.Disconnect.Stop()
	d := checker.Limiter.Wait(t, func() bool { return isGone(x) }, nil)
	x.Queued += time.Since(began)
	return d
}

// isGone reports whether the client has disconnected.
func isGone(x *exchange.Exchange) bool { return x.Disconnect.HasClosed() || x.Downstream.Gone() }
