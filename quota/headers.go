package quota

import (
	"math"
	"strconv"
	"time"
)

// Quota returns the limit as clients are told it: a number of requests per window. The
// window of a concurrency limit is 0. A monthly quota returns Window, because months differ in length.
func (l *Limit) Quota() (requests int64, window time.Duration) {
	if l.Slots > 0 {
		return l.Slots, 0
	}
	window = max(l.Window, time.Second)
	if l.Monthly {
		return int64(l.Size() + l.UsedElsewhere), window
	}
	if l.Window <= 0 && l.Rate > 0 {
		window = max(time.Second, fromSeconds(math.Ceil(l.Burst/l.Rate)))
	}
	requests = max(1, int64(math.Round(l.Rate*window.Seconds())))
	// A route table stores 9000/30d as 300/d with a burst of 9000. Limits per second or per minute often have a burst
	// of several periods too, but their quota is still the rate.
	if burst := int64(l.Burst); l.Window >= time.Hour && burst > requests && burst%requests == 0 {
		return burst, fromSeconds(float64(burst/requests) * window.Seconds())
	}
	return requests, window
}

// AppendPolicy appends the limit's item of the RateLimit-Policy field, as in
// draft-ietf-httpapi-ratelimit-headers: "name";q=100;w=60. It is constant for a limit, so a monthly
// quota has no window.
func (l *Limit) AppendPolicy(b []byte) []byte {
	q, w := l.Quota()
	b = append(appendString(b, l.Name), ";q="...)
	b = strconv.AppendInt(b, q, 10)
	if l.Monthly {
		return b
	}
	if w == 0 {
		return append(b, `;qu="concurrent-requests"`...)
	}
	return strconv.AppendInt(append(b, ";w="...), int64(w/time.Second), 10)
}

// AppendRateLimit appends the value of the RateLimit field, such as "name";r=42;t=17, or
// nothing if no limit applies.
func (d *Decision) AppendRateLimit(b []byte) []byte {
	if d.Limit == nil {
		return b
	}
	b = append(appendString(b, d.Limit.Name), ";r="...)
	b = strconv.AppendInt(b, max(0, d.Remaining), 10)
	if d.Limit.Slots > 0 {
		return b
	}
	return strconv.AppendInt(append(b, ";t="...), d.ResetSeconds(), 10)
}

// IsMonthUsedUp reports whether a monthly quota has denied the request, and will do so until it starts again.
func (d *Decision) IsMonthUsedUp() bool {
	isMonthly := d.Limit != nil && d.Limit.Monthly
	isShort := max(d.engineRetry, d.RetryAfter) <= refundRetry // such a wait can reach the end of the month too
	return isMonthly && d.Verdict == Deny && d.RetryAfter >= d.Reset && !isShort
}

// ResetSeconds is Reset in whole seconds, rounded up.
func (d *Decision) ResetSeconds() int64 { return seconds(d.Reset) }

// RetryAfterSeconds is the value of the Retry-After field: RetryAfter in whole seconds,
// at least 1, plus up to 20 %. random, 0 to 1, selects how much, so that clients that
// were denied together do not return together. A monthly quota adds a minute at most.
func (d *Decision) RetryAfterSeconds(random float64) int64 {
	wait := float64(max(d.RetryAfter, time.Second))
	jitter := 0.2 * wait
	if d.Limit != nil && d.Limit.Monthly {
		jitter = min(jitter, float64(maxMonthlyJitter))
	}
	return seconds(time.Duration(min(wait+jitter*random, math.MaxInt64/2)))
}

// seconds rounds up.
func seconds(d time.Duration) int64 {
	return int64((max(d, 0) + time.Second - 1) / time.Second)
}

// appendString appends s as a String of structured fields (RFC 9651, section 3.3.3).
// Characters that it cannot contain become question marks.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < 0x20 || r > 0x7e:
			b = append(b, '?')
		default:
			b = append(b, byte(r))
		}
	}
	return append(b, '"')
}
