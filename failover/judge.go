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

	// A failing region also gets the first request after probeAtLeastEvery, so that its verdict cannot expire while it
	// is broken and has clients.
	probeAtLeastEvery = 30 * time.Second

	// A verdict expires this long after its last failure, because nothing tests a region that no node would use.
	verdictLifetime = time.Minute

	// An expired verdict returns at once if the next result comes within this time and is a failure.
	probation = 5 * time.Minute

	// A verdict ends after this many requests, over this time. That is three probes, or two if requests are rare.
	recoveryRequests = 2
	recoveryTime     = 3 * time.Second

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
	ResultSlow                     // like ResultServed, but after a long wait, and it was no long poll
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

	// Barred keeps all moved requests from the region. A RegionJudge never sets it.
	Barred bool

	// FailsMoved is set while many of the requests that this node has moved to the region fail there. A recovered region
	// should then get its traffic back at once.
	FailsMoved bool

	hopeless uint64 // the clients whose moved requests all fail in the region, while those of others succeed
}

// IsHopeless reports whether a client's requests fail even after they were moved to the region. They cannot show that
// another region has recovered. client is the hash of the client's address.
func (j Judgement) IsHopeless(client uint64) bool { return j.hopeless&clientBit(client) != 0 }

// A RegionJudge decides by the results of real requests whether a region is failing for an upstream. It also judges the
// requests that were moved to the region because another region is failing. The zero value is ready to use. It is safe
// for concurrent use.
type RegionJudge struct {
	own   atomic.Pointer[evidence]
	moved atomic.Pointer[evidence]

	sinceProbe atomic.Int64 // the requests that have asked to be a probe since the last probe
	probedAt   atomic.Pointer[time.Time]

	mu           sync.Mutex // guards the rest, and the evidence
	responses    uint64
	unanswered   Abandonments
	fault        Fault
	failedAt     time.Time // when the last failure was counted
	expired      Fault     // the fault of the expired verdict, until the next result
	recovery     tally     // the requests since a failing region last did badly, or since its verdict expired
	isRecovering bool
	// delay keeps requests away from the region for a while after it has recovered.
	delay penalty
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
	case ResultServed, ResultSlow, ResultError, ResultLateError:
		allocated(&j.own).count(client, r.increment())
	case ResultUnanswered:
		j.mu.Lock()
		defer j.mu.Unlock()
		allocated(&j.own)
		j.failedAt = now
		j.unanswered = j.unanswered.Add(now, client, j.responses, j.responses)
		j.recovery = j.recovery.plus(now, tally{requests: 1, failures: 1})
	case ResultNone, ResultRefused: // circuit breakers and capacity deal with refusals
	}
}

// RecordMoved counts a request that this node has moved to the region. Long waits are no failures here.
func (j *RegionJudge) RecordMoved(client uint64, r Result) {
	if r != ResultNone && r != ResultSlow && r != ResultUnanswered {
		allocated(&j.moved).count(client, r.increment())
	}
}

func (r Result) increment() uint64 {
	switch r {
	case ResultServed, ResultSlow:
		return oneRequest
	case ResultLateError:
		return oneFailure
	default:
		return oneRequest + oneFailure
	}
}

// ClaimProbe reports whether a request that would have gone to the failing region should go there after all.
func (j *RegionJudge) ClaimProbe(now time.Time) bool {
	requests := j.sinceProbe.Add(1)
	last := j.probedAt.Load()
	if last != nil && !isProbeDue(requests, now.Sub(*last)) {
		return false
	}
	if !j.probedAt.CompareAndSwap(last, new(now)) {
		return false
	}
	j.sinceProbe.Store(0)
	return true
}

// isProbeDue reports whether a probe is due, given the requests and the time since the last probe.
func isProbeDue(requests int64, passed time.Duration) bool {
	return passed >= probeAtLeastEvery || (requests >= probeShare && passed >= probeEvery)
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
		result.FailsMoved = failsMoved(now, moved, moved.collect(now))
		result.hopeless = hopelessClients(now, moved)
	}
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
	j.expired = NoFault
	j.unanswered = Abandonments{}
	if own := j.own.Load(); own != nil {
		own.forgive()
	}
}

func (j *RegionJudge) judgeOwn(now time.Time, own *evidence, s JudgeSettings) {
	batch := own.collect(now)
	j.responses += batch.requests
	if batch.failures > 0 {
		j.failedAt = now
	}
	percent := float64(s.ErrorPercent)
	if j.expired != NoFault {
		j.judgeProbation(now, batch, percent)
	}
	switch {
	case j.fault != NoFault:
		if j.hasRecovered(now, own, batch, percent/2) {
			j.beginRecovery(now)
		} else if now.Sub(j.failedAt) >= verdictLifetime {
			j.expire(now)
		}
	case !batch.isEmpty() && own.extendStreak(now, batch, percent):
		j.convict(now, FaultErrors)
	case j.hangs(now, own, s):
		j.convict(now, FaultHang)
	}
}

func (j *RegionJudge) convict(now time.Time, fault Fault) {
	j.beginVerdict(now, fault)
	j.delay.escalate(now, holdDown)
}

func (j *RegionJudge) beginVerdict(now time.Time, fault Fault) {
	j.fault = fault
	j.recovery = tally{}
	j.probedAt.Store(new(now))
	j.sinceProbe.Store(0)
}

// expire ends the verdict without a delay, because the region has not failed a request for longer than a first delay.
func (j *RegionJudge) expire(now time.Time) {
	fault := j.fault
	j.clear()
	j.expired = fault
	j.recovery = tally{}
	j.isRecovering = false
	j.delay.until = now
}

// judgeProbation brings an expired verdict back if the first results after it are failures. That is no relapse, because
// the region has never recovered.
func (j *RegionJudge) judgeProbation(now time.Time, batch tally, percent float64) {
	first := j.recovery.plus(now, batch)
	if first.isEmpty() {
		return
	}
	if first.reaches(percent) && now.Sub(j.delay.until) <= probation {
		j.beginVerdict(now, j.expired)
	}
	j.expired = NoFault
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
