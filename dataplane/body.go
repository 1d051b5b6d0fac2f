package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// bodyPace measures how fast a client sends a request body. Only the time in which the node waits for the
// client counts, and not the time in a queue or the time that the endpoint takes to read.
type bodyPace struct {
	read   int64 // bytes
	waited time.Duration
}

// lag returns how far the client is behind exchange.MinBodyRate.
func (p *bodyPace) lag() time.Duration {
	return max(0, p.waited-time.Duration(p.read/exchange.MinBodyRate)*time.Second)
}

// isTooSlow reports whether the client lags by more than one pause. If timeouts.idle is set, only that applies.
func (p *bodyPace) isTooSlow(x *exchange.Exchange) bool {
	if p.lag() <= exchange.DefaultClientPause {
		return false
	}
	_, isSet := x.IdleTimeout()
	return !isSet && !x.Link
}

// add records a read of n bytes that has waited for the given time.
func (p *bodyPace) add(n int, waited time.Duration) {
	p.read += int64(n)
	p.waited += waited
}
