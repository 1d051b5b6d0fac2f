// Package statuscount has the state of limits that count only some statuses. Package admit charges and refunds them.
package statuscount

import (
	"net/http"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
)

// Statuses is the set of HTTP statuses that a limit counts.
type Statuses [600]bool

// Parse returns the set for the validated key count of a limit, or nil if the limit counts every request.
func Parse(count []string) *Statuses {
	if len(count) == 0 {
		return nil
	}
	s := new(Statuses)
	for _, text := range count {
		low, high, ok := check.Statuses(text)
		for status := low; ok && status <= high; status++ {
			s[status] = true
		}
	}
	// A successful upgrade counts as 2xx. Over HTTP/2, its client even gets 200.
	s[http.StatusSwitchingProtocols] = s[http.StatusSwitchingProtocols] || s[http.StatusOK]
	return s
}

// Has reports whether s contains status. A nil set is empty.
func (s *Statuses) Has(status int) bool { return s != nil && status < len(s) && s[status] }

// Tally is what remains to be done when the status of a request is known.
type Tally struct {
	Open []Entry

	IsBilled         bool        // a quota of requests has put the request on a statement
	WrongCredentials bool        // an authentication method has rejected credentials with 401
	WebStatus        grpc.Status // the status of a call that was translated from gRPC-Web
	WebDeadline      time.Time   // the deadline of such a call, which the service enforces; zero if it has none

	ask [1]quota.Cost
}

// Entry is a limit that has admitted a request, and awaits its status.
type Entry struct {
	// Ask has the key from the time of admission, because the month or the plan may change. Its Charge is ChargeBack if
	// the request has been charged already, and otherwise ChargeAlways.
	Ask      quota.Cost
	Key      []routetable.KeyPart
	Statuses *Statuses // nil for a monthly quota that counts all but the gateway's own errors
	Shadow   bool

	// IsOnlyBilled says that the status decides about the ledger, but not about the limiter.
	IsOnlyBilled bool
}

// Reset prepares t for another request, keeping its memory.
func (t *Tally) Reset() {
	t.Open = t.Open[:0]
	t.IsBilled = false
	t.WrongCredentials = false
	t.WebStatus = grpc.Unset
	t.WebDeadline = time.Time{}
}

// Single returns a list of one ask with the given charge, without allocating. The list is valid until the next call.
func (t *Tally) Single(ask quota.Cost, charge quota.Charge) []quota.Cost {
	ask.Charge = charge
	t.ask[0] = ask
	return t.ask[:]
}

// HangUp is the status of a request whose client has disconnected before the response was complete.
const HangUp = 0

// IsDue reports whether e.Ask must be passed to the limiter for a request that has ended with status. sent is the
// status in the head of the response, which a client can read before it hangs up.
func (e *Entry) IsDue(status, sent int) bool {
	if e.Ask.Charge == quota.ChargeBack {
		return status != HangUp && !e.Statuses.Has(status)
	}
	if status == HangUp {
		return e.Statuses.Has(http.StatusOK) || (sent == http.StatusUnauthorized && e.Statuses.Has(sent))
	}
	return e.Statuses.Has(status)
}

// OfGRPC returns the HTTP status for the status of a gRPC call, as google.rpc.Code defines it.
func OfGRPC(status grpc.Status) int {
	const clientClosedRequest = 499
	switch status {
	case grpc.OK:
		return http.StatusOK
	case grpc.Canceled:
		return clientClosedRequest
	case grpc.InvalidArgument, grpc.FailedPrecondition, grpc.OutOfRange:
		return http.StatusBadRequest
	case grpc.DeadlineExceeded:
		return http.StatusGatewayTimeout
	case grpc.NotFound:
		return http.StatusNotFound
	case grpc.AlreadyExists, grpc.Aborted:
		return http.StatusConflict
	case grpc.PermissionDenied:
		return http.StatusForbidden
	case grpc.Unauthenticated:
		return http.StatusUnauthorized
	case grpc.ResourceExhausted:
		return http.StatusTooManyRequests
	case grpc.Unimplemented:
		return http.StatusNotImplemented
	case grpc.Unavailable:
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
