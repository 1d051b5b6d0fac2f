// Package linkmonitor decides whether this node can reach the links of the gateways in other regions.
//
// All upstreams share one Monitor (monitor.go). While a gateway is in use, the Monitor keeps one HTTP/2 connection to
// the gateway's link listener, and sends a PING over it every second (ping.go). Gateways of every release answer a PING
// without logging or counting a request. link.go turns the results into a State, and uses no clock and no socket.
package linkmonitor

import "time"

// A State says whether this node can send requests to a gateway.
type State uint8

// The states of a gateway.
const (
	Reachable   State = iota // no fault is known
	Returning                // it has just joined the mesh or been reached again
	Unreachable              // it refuses or ignores connections, or does not answer a PING
)

// returnTime is how long a gateway that has come back may still take healthy endpoints for unhealthy, if it was cut off
// from them too. The default health check needs about half of that time.
const returnTime = 10 * time.Second

// link has the evidence on one gateway.
type link struct {
	wantedAt   time.Time // zero while the gateway is not watched
	heardAt    time.Time // when it last answered a request
	returnedAt time.Time
	fault      error         // why it is Unreachable, or nil
	lost       chan struct{} // closed while fault is set
}

func (l *link) state(now time.Time) State {
	switch {
	case l.fault != nil:
		return Unreachable
	case now.Sub(l.returnedAt) < returnTime:
		return Returning
	}
	return Reachable
}

// setFault records the result of a probe, and reports whether the gateway was lost or has come back.
func (l *link) setFault(now time.Time, fault error) (hasChanged bool) {
	hasChanged = (l.fault == nil) != (fault == nil)
	l.fault = fault
	switch {
	case hasChanged && fault == nil:
		l.returnedAt = now
		l.lost = make(chan struct{})
	case hasChanged:
		close(l.lost)
	}
	return hasChanged
}
