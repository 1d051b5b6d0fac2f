// Package answer interprets a service's response to a delivered event, and decides when to retry the
// delivery. It opens no sockets and reads no clock.
package answer

import (
	"net/http"
	"strconv"
	"time"
)

// Verdict is what becomes of an event.
type Verdict int

// The verdicts.
const (
	Taken    Verdict = iota // the service has accepted the event
	Failed                  // the service has failed to process the event; the attempt counts
	Unclear                 // either the event or an outage is the cause; History decides
	Unrouted                // like Unclear, but the gateway has rejected the request, and would do so again
	Pause                   // the service is down or sheds load; the attempt never counts
	Refused                 // the service will never accept the event
)

// Response is what is known of the response to a delivery.
type Response struct {
	Status     int    // 0 if there was none
	Reached    bool   // there was a connection
	RetryAfter string // the header field
	Gateway    string // x-meshgw-error: the reason of a node for an error response of its own
}

// Judge returns what a response means, and how long its sender asks to wait at least.
func Judge(r Response, now time.Time) (Verdict, time.Duration) {
	switch {
	case !r.Reached, r.Gateway == "connect_failure":
		return Pause, 0
	case r.Status/100 == 2:
		return Taken, 0
	case r.Status == http.StatusTooManyRequests, r.Status == http.StatusServiceUnavailable:
		return Pause, wait(r.RetryAfter, now)
	case r.Gateway == "bad_request", r.Gateway == "too_large":
		return Refused, 0
	case r.Gateway != "" && r.Status/100 == 4: // no_route, denied or unauthenticated
		return Unrouted, 0
	case r.Gateway != "", r.Status == 0, r.Status > http.StatusInternalServerError:
		return Unclear, 0
	case r.Status/100 == 4 && r.Status != http.StatusRequestTimeout && r.Status != http.StatusTooEarly:
		return Refused, 0
	}
	return Failed, 0
}

// longestWait bounds what a service can ask for.
const longestWait = 5 * time.Minute

// wait reads Retry-After: seconds or a date.
func wait(field string, now time.Time) time.Duration {
	var d time.Duration
	if seconds, err := strconv.ParseUint(field, 10, 32); err == nil {
		d = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(field); err == nil {
		d = date.Sub(now)
	}
	return min(max(d, 0), longestWait)
}

const (
	firstBackoff   = 100 * time.Millisecond
	longestBackoff = 5 * time.Second
)

// Backoff returns how long to wait after so many failures in a row.
func Backoff(failures int) time.Duration {
	if failures > 6 {
		return longestBackoff
	}
	return min(firstBackoff<<(failures-1), longestBackoff)
}
