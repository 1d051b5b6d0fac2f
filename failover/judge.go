package failover

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A failing region gets at most one in probeShare requests, and at most one request in probeEvery.
	probeShare = 20
	probeEvery = 2 * time.Second

	// A verdict ends after this many requests, over this time. That is three probes, or two if requests are rare.
	recoveryRequests = 2
	recoveryTime     = 3 * time.Second

	// If movedPercent of the moved requests fail too, no more are moved to their region for firstBar.
	movedPercent = 50
	firstBar     = time.Minute

	// hopelessPercent is the failure rate of a client whose requests would fail in any region.
	hopelessPercent = 90

	// maxPenalty bounds the times that double. A fault is a repeat if it comes within this time after the last penalty.
	maxPenalty = 5 * time.Minute
)

// Result says what a region has done with a request.
type Result uint8

// The results of requests.
const (
	ResultNone       Result = iota // the request says nothing about the region
	ResultServed                   // a response without a server error
	ResultError                    // a server error
	ResultLateError                // a server error in the trailers of a response that was recorded as served
	ResultUnanswered               // the client or the response timeout ended the wait, and it was no long poll
	ResultRefused                  // a rejection, a failed connection, or a response that asks the client to come back
)

// Fault says why a region is failing.
type Fault uint8

// The faults of a region.
const (
	NoFault     Fault = iota
	FaultErrors       // too many requests get server errors
	FaultHang         // next to no requests get a response
)

// String describes the fault for the status and the log.
func (f Fault) String() string {
	switch f {
	case NoFault:
		return ""
	case FaultErrors:
		return "too many requests get server errors"
	case FaultHang:
		return "almost no request has been answered for longer than the response timeout"
	}
	return "its requests fail"
}

// JudgeSettings are what an upstream configures for a RegionJudge.
type JudgeSettings struct {
	ErrorPercent    int           // the percentage of server errors at which a region is failing
	ResponseTimeout time.Duration // zero means that a region never counts as hung
}

// A Judgement is what the results of requests say about a region. The zero value has no objection.
type Judgement struct {
	Fault Fault

	// Withheld is the share of a node's requests that the region should not get. It is 1 while the region is failing,
	// and falls to 0 after the recovery.
	Withheld float64

	// Barred is set if requests that were moved to the region have failed there too.
	Barred bool

	hopeless uint64 // the clients whose moved requests all fail in the region, while those of others succeed
}

// IsHopeless reports whether a client's requests fail even after they were moved to the region. They cannot show that
// another region has recovered. client is the hash of the client's address.
func (j Judgement) IsHopeless(client uint64) bool { return j.hopeless&clientBit(client) != 0 }

// A RegionJudge decides by the results of real requests whether a region is failing for an upstream. It also judges the
// requests that were moved to the region because another region is failing. The zero value is ready to use. It is safe
// for concurrent use.
type RegionJudge struct {
	own, moved atomic.Pointer[evidence]

	sinceProbe atomic.Int64 // the requests that have asked to be a probe since the last probe
	probedAt   atomic.Pointer[time.Time]

	mu           sync.Mutex // guards the rest, and the evidence
	responses    uint64
	unanswered   Abandonments
	fault        Fault
	recovery     tally // the requests since a failing region last did badly
	isRecovering bool
	failsChecks  bool // no endpoint passed its health check when RecordChecks was last called
	isHiddenHang bool // the last verdict was for a hang, and the health check passed when it began
	// delay keeps requests away from the region for a while after it has recovered.
	delay penalty
	// bar keeps requests from being moved to the region after moved requests have failed there.
	bar penalty
}

// A penalty is a time that doubles when its cause repeats.
type penalty struct {
	length time.Duration
	until  time.Time
}

// escalate sets the length for a fault at now.
func (p *penalty) escalate(now time.Time, first time.Duration) {
	if now.Sub(p.until) > maxPenalty {
		p.length = first
		return
	}
	p.length = min(2*p.length, maxPenalty)
}

// Record counts a request that this node has sent to an endpoint of the region. client is the hash of its address.
func (j *RegionJudge) Record(now time.Time, client uint64, r Result) {
	switch r {
	case ResultServed, ResultError, ResultLateError:
		evidenceAt(&j.own).count(client, r.increment())
	case ResultUnanswered:
		j.mu.Lock()
		defer j.mu.Unlock()
		evidenceAt(&j.own)
		j.unanswered = j.unanswered.Add(now, client, j.responses, j.responses)
		j.recovery = j.recovery.plus(now, tally{requests: 1, failures: 1})
	case ResultNone, ResultRefused: // circuit breakers and capacity deal with refusals
	}
}

// RecordMoved counts a request that this node has moved to the region. Here every kind of failure counts.
func (j *RegionJudge) RecordMoved(client uint64, r Result) {
	if r != ResultNone {
		evidenceAt(&j.moved).count(client, r.increment())
	}
}

// RecordChecks notes whether any endpoint of the region passes its health check. A check that fails and then passes
// has seen a repair, so it ends the verdict. Probes could take minutes to do that on a quiet upstream.
//
// Only probes end the verdict for a hang that the check has missed. A mere restart makes such a check fail and pass,
// and all requests would then hang for the whole response timeout before the next verdict.
func (j *RegionJudge) RecordChecks(now time.Time, anyPasses bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	isRepaired := j.failsChecks && anyPasses && !j.isHiddenHang
	if isRepaired && j.fault != NoFault {
		j.beginRecovery(now)
	}
	j.failsChecks = !anyPasses
}

func (r Result) increment() uint64 {
	switch r {
	case ResultServed:
		return oneRequest
	case ResultLateError:
		return oneFailure
	default:
		return oneRequest + oneFailure
	}
}

// ClaimProbe reports whether a request that would have gone to the failing region should go there after all.
func (j *RegionJudge) ClaimProbe(now time.Time) bool {
	if j.sinceProbe.Add(1) < probeShare {
		return false
	}
	last := j.probedAt.Load()
	if last != nil && now.Sub(*last) < probeEvery {
		return false
	}
	if !j.probedAt.CompareAndSwap(last, new(now)) {
		return false
	}
	j.sinceProbe.Store(0)
	return true
}

// Judge takes the results since the last call into account. While there are requests, it has to be called about ten
// times a second.
func (j *RegionJudge) Judge(now time.Time, s JudgeSettings) Judgement {
	j.mu.Lock()
	defer j.mu.Unlock()
	if own := j.own.Load(); own != nil {
		j.judgeOwn(now, own, s)
	}
	result := Judgement{Fault: j.fault, Withheld: j.withheld(now)}
	if moved := j.moved.Load(); moved != nil {
		j.judgeMoved(now, moved)
		if hopeless, served := moved.groups(now, time.Time{}, hopelessPercent); served != 0 {
			result.hopeless = hopeless
		}
	}
	result.Barred = now.Before(j.bar.until)
	return result
}

// EndDelay gives a recovered region all its traffic back at once.
func (j *RegionJudge) EndDelay() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.isRecovering = false
}

// Acquit forgets the region's failures, because other endpoints now serve its requests.
func (j *RegionJudge) Acquit() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.clear()
	j.isRecovering = false
}

// clear ends the verdict, and forgets what led to it. The caller holds j.mu.
func (j *RegionJudge) clear() {
	j.fault = NoFault
	j.unanswered = Abandonments{}
	if own := j.own.Load(); own != nil {
		own.forgive()
	}
}

func (j *RegionJudge) judgeOwn(now time.Time, own *evidence, s JudgeSettings) {
	batch := own.collect(now)
	j.responses += batch.requests
	percent := float64(s.ErrorPercent)
	switch {
	case j.fault != NoFault:
		if j.hasRecovered(now, own, batch, percent/2) {
			j.beginRecovery(now)
		}
	case !batch.isEmpty() && own.extendStreak(now, batch, percent):
		j.convict(now, FaultErrors)
	case j.hangs(now, own, s):
		j.convict(now, FaultHang)
	}
}

func (j *RegionJudge) convict(now time.Time, fault Fault) {
	j.fault = fault
	j.isHiddenHang = fault == FaultHang && !j.failsChecks
	j.recovery = tally{}
	j.delay.escalate(now, holdDown)
}

// beginRecovery ends the verdict, and starts the delay after which the traffic returns. The caller holds j.mu.
func (j *RegionJudge) beginRecovery(now time.Time) {
	j.clear()
	j.isRecovering = true
	j.delay.until = now.Add(j.delay.length)
}

// hangs reports whether next to none of many requests have been answered for longer than the response timeout.
func (j *RegionJudge) hangs(now time.Time, own *evidence, s JudgeSettings) bool {
	u := j.unanswered
	if s.ResponseTimeout <= 0 || now.Sub(u.Last) > abandonWindow || !u.Outlasts(max(s.ResponseTimeout, shortStreak)) {
		return false
	}
	percent := float64(s.ErrorPercent) / 2
	return u.Conclusive(fewFailures, j.responses, 0) && own.areMostClients(u.clients, now, u.Since, percent)
}

// hasRecovered adds a batch to the requests since the failing region last did badly, and reports whether they end the
// verdict. The region does badly if the given percentage of these requests fails, unless most clients are served well.
// These are the clients since the errors began, because a retry loop is often the only client of the latest requests.
func (j *RegionJudge) hasRecovered(now time.Time, own *evidence, batch tally, percent float64) bool {
	if !batch.isEmpty() {
		j.recovery = j.recovery.plus(now, batch)
	}
	if j.recovery.reaches(percent) {
		failing, served := own.groups(now, own.streak.since, percent)
		if j.fault == FaultHang || bits.OnesCount64(served) <= bits.OnesCount64(failing) {
			j.recovery = tally{}
		}
	}
	hasSuccess := batch.requests > batch.failures
	return hasSuccess && j.recovery.requests >= recoveryRequests && now.Sub(j.recovery.since) >= recoveryTime
}

func (j *RegionJudge) judgeMoved(now time.Time, moved *evidence) {
	batch := moved.collect(now)
	if batch.isEmpty() || now.Before(j.bar.until) || !moved.extendStreak(now, batch, movedPercent) {
		return
	}
	moved.forgive()
	j.bar.escalate(now, firstBar)
	j.bar.until = now.Add(j.bar.length)
}

// withheld returns Judgement.Withheld. The caller holds j.mu.
func (j *RegionJudge) withheld(now time.Time) float64 {
	switch {
	case j.fault != NoFault:
		return 1
	case !j.isRecovering:
		return 0
	}
	return 1 - ramp(now.Sub(j.delay.until).Seconds(), 0, rampUp.Seconds())
}
