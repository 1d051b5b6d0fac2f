package spill

import "math"

// A queue yields responses as fast as the service can, and a stall yields none. That tells them apart, whether the
// node, the service or its database has stopped. All times are in seconds.
const (
	// A silence lasts for at least allowedQueue, and for so long that this many responses were expected.
	missedResponses = 6

	// responseWindow is about the time over which the rate of responses is measured.
	responseWindow = 4.0

	// The backlog of a silence may take shortestBacklog plus twice the silence, and at most longestBacklog.
	shortestBacklog = 1.0
	longestBacklog  = 5.0

	// stallGap is how long after a stall no further silence counts. A service that has become slow is silent
	// whenever requests are admitted again, and needs a trial instead.
	stallGap = 2.0
)

// A pulse follows the times of the responses, to find the silences between them.
type pulse struct {
	lastAt       float64 // the latest response, or the end of the latest time without requests
	responses    float64 // fades within responseWindow, but not during a silence
	agedAt       float64
	backlogUntil float64 // by when the backlog of the latest silence has to be gone
	ignoreUntil  float64 // a silence that begins earlier does not count
}

// beat records a response.
func (p *pulse) beat(now float64) {
	if p.isSilent(now) {
		p.backlogUntil = now + min(longestBacklog, shortestBacklog+2*(now-p.lastAt))
	}
	p.lastAt = now
	p.responses++
}

// age lets the responses fade up to the latest response.
func (p *pulse) age() {
	p.responses *= math.Exp(min(0, p.agedAt-p.lastAt) / responseWindow)
	p.agedAt = p.lastAt
}

// endStall begins the gap after a stall, unless its silence goes on.
func (p *pulse) endStall(now float64) {
	if !p.isSilent(now) {
		p.ignoreUntil = now + stallGap
	}
}

// isSilent reports whether no response has come for longer than chance explains, if requests are in flight.
func (p *pulse) isSilent(now float64) bool {
	silence := now - p.lastAt
	if silence <= allowedQueue || p.lastAt < p.ignoreUntil {
		return false
	}
	return silence*p.responses/responseWindow > missedResponses
}

// hasStalled reports whether the service is silent, or may still be working off the backlog of a silence.
func (w *watch) hasStalled(now float64) bool {
	return now < w.pulse.backlogUntil || (w.inFlight > 0 && w.pulse.isSilent(now))
}
