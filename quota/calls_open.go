package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

const (
	// refundRetry is the RetryAfter of a reservation that the refunds of running requests may admit.
	refundRetry = 10 * time.Second

	// longestReservation is how long after the last reservation a refund is still expected. A settlement can be lost.
	longestReservation = 10 * time.Minute
)

// openReservations estimates how many tokens the running requests of a key may give back. It is only used for
// RetryAfter. A settlement does not name its reservation, so the estimate can be too high until all requests have ended.
type openReservations struct {
	count   int64
	tokens  int64
	largest int64
	until   time.Duration
}

func (o *openReservations) matters(now time.Duration) bool { return o.count > 0 && now < o.until }

// apply counts a call of a limit with Reserves, and shortens the wait of a rejected reservation if refunds may admit
// it. left is what the key has left after the call.
func (o *openReservations) apply(now time.Duration, call *wire.Call, answer *wire.Answer, left float64) {
	if !o.matters(now) {
		*o = openReservations{}
	}
	switch {
	case !call.Plain:
		o.count--
		o.tokens = min(o.tokens+min(call.Cost, 0), o.count*o.largest)
	case answer.Allowed:
		o.count++
		o.tokens += call.Cost + call.Deposit
		o.largest = max(o.largest, call.Cost+call.Deposit)
		o.until = now + longestReservation
	case left+float64(o.tokens) >= float64(call.Cost):
		answer.RetryAfter = min(answer.RetryAfter, refundRetry)
	}
}
