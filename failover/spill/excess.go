package spill

import "math"

// A service may shed its excess with instant errors. In a region without own clients, nothing but these errors shows
// that it is full. They may also have another cause, such as a replica that rejects all writes. So the limit is cut,
// and opens again if that does not prevent them. All times are in seconds.
const (
	// A sample lasts at least sampleTime, and has at least sampleSize moved requests.
	sampleTime = 1.0
	sampleSize = 30

	// extraErrors is the share of the moved requests that may fail beyond the usual share.
	extraErrors = 0.1

	// lastingSamples is how many samples in a row need too many errors before an open limit is cut. A shorter burst
	// would end by itself, and the cut would seem to have helped.
	lastingSamples = 8

	// Cuts have helped if they have divided the errors by helpFactor. It may take several, because the region's
	// other nodes use the room until they have cut too.
	helpFactor = 4
	mostCuts   = 3

	// fewOwn is the ratio of own to moved requests below which the own requests are too few to show a full service.
	fewOwn = 0.1
)

// An excess follows the errors of the moved requests.
type excess struct {
	from, admitted, failed float64 // the current sample
	inFlight               float64 // the sum of the requests in flight at each admission

	meanInFlight float64 // in the sample that has led to the latest cut

	streak int     // the samples in a row that had too many errors
	cuts   int     // the cuts in a row
	before float64 // the share of errors before these cuts
	usual  float64 // the share of errors that cuts have not prevented
}

// judgeErrors ends the current sample if it is complete. It asks for a cut, or takes the last cuts back.
func (l *Limit) judgeErrors(now float64) event {
	e := &l.excess
	if l.isAlone(now) {
		*e = excess{}
		return cutsEnded
	}
	if now-e.from < sampleTime || e.admitted < sampleSize {
		return nothing
	}
	last := *e
	*e = excess{from: now, usual: last.usual}
	share := last.failed / last.admitted
	hasTooMany := share > extraErrors+harmFactor*e.usual+math.Sqrt(e.usual/last.admitted)
	switch {
	case l.IsRemote, l.state == hurt, l.state == stalled, l.watch.own.rate > fewOwn*l.watch.moved.rate:
	case last.cuts > 0 && share <= e.usual+(last.before-e.usual)/helpFactor: // the cuts have helped
	case last.cuts == mostCuts:
		e.usual = max(share, last.before)
		return cutsFailed
	case last.cuts == 0 && !hasTooMany:
	case l.state == open && last.streak+1 < lastingSamples:
		e.streak = last.streak + 1
	default:
		e.cuts = last.cuts + 1
		e.before = max(share, last.before)
		e.meanInFlight = last.inFlight / last.admitted
		return errorsFound
	}
	return cutsEnded
}
