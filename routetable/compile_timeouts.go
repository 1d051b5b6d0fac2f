package routetable

import (
	"slices"
	"time"
)

// routeTimeouts returns the timeouts for the requests of a route, whose timeouts and retries may be nil. The defaults
// of response and request grow so that they do not cut short a timeout that the route file sets.
func (s *CompiledUpstream) routeTimeouts(route *Timeouts, retries *Retries) ServiceTimeouts {
	t := mergeTimeouts(route, s.Timeouts)
	if retriesTimeouts(s.Spec.Retries, retries) {
		return t // here a short response timeout within a long request timeout is what causes the retry
	}
	hasResponse := valueOr(route, Timeouts{}).Response != nil || valueOr(s.Spec.Timeouts, Timeouts{}).Response != nil
	switch {
	case hasResponse && t.HasRequest:
	case hasResponse:
		t.Request = longer(t.Request, t.Response*time.Duration(s.RetryPolicy(retries).Attempts))
	case t.HasRequest:
		t.Response = longer(t.Response, t.Request)
	default:
		t.Response = max(t.Response, t.Connect)
		t.Request = max(t.Request, t.Connect)
	}
	return t
}

// retriesTimeouts reports whether the retries of a route, or else those of its upstream, name stalled. Both may be nil.
func retriesTimeouts(upstream, route *Retries) bool {
	on := valueOr(route, Retries{}).On
	if on == nil {
		on = valueOr(upstream, Retries{}).On
	}
	return slices.Contains(on, "stalled")
}

// longer returns the longer of two timeouts. Zero means no timeout, which is the longest.
func longer(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// mergeTimeouts returns base with the timeouts that are set in t.
func mergeTimeouts(t *Timeouts, base ServiceTimeouts) ServiceTimeouts {
	if t == nil {
		return base
	}
	return ServiceTimeouts{
		Connect:  time.Duration(valueOr(t.Connect, Duration(base.Connect))),
		Response: time.Duration(valueOr(t.Response, Duration(base.Response))),
		Request:  time.Duration(valueOr(t.Request, Duration(base.Request))),
		Idle:     time.Duration(valueOr(t.Idle, Duration(base.Idle))),

		HasRequest: base.HasRequest || t.Request != nil,
		HasIdle:    base.HasIdle || t.Idle != nil,
	}
}
