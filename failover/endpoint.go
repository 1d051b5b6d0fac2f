package failover

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Settings are what an upstream configures for its endpoints. Zero fields mean the
// defaults.
type Settings struct {
	Breaker   BreakerConfig
	SlowStart time.Duration // time until a new or recovered endpoint gets its full share; default 30 s, negative = no slow start
	// Gateway marks a gateway of another region. It answers probes itself, and a 503 is its own response.
	Gateway bool
	Checked bool // the upstream has a health check
	Strict  bool // the endpoint is no last resort unless it has passed its health check

	// IgnoresErrors says that error responses do not count against the breaker, because the endpoint is meant to send them.
	IgnoresErrors bool

	// MaxRequests is how many requests the endpoint takes before further ones wait in a queue. Zero means no limit.
	MaxRequests int
}

// Endpoint is what balancing knows of one address of an upstream: its breaker, load and latency. The
// dataplane's endpoint.Endpoint has one, and the connections. It outlives changes of the route table.
// It is safe for concurrent use.
//
// Each attempt of a request calls Begin, then Answer when the response header has arrived
// (optional), then End exactly once. It has many methods, since the balancer, health checks, load
// limits and the status each ask for their part; the decisions are in plain values, such as Breaker.
type Endpoint struct {
	url, address, region string
	hash                 uint64    // hash of url
	addressHash          uint64    // hash of address; 0 if there is none
	createdAt            time.Time // origin of the times below, which are in nanoseconds
	settings             atomic.Pointer[Settings]

	_    [64]byte // written by every request, so on a cache line of its own
	gate atomic.Uint32
	load

	_ [64]byte
	outcomeCounts

	mu       sync.Mutex // guards the rest, and all writes to gate except those of gateSlow
	breaker  Breaker
	causes   [causes]cause
	ejection ejection
	pauses   pauses
	onlyPage uint64      // the Outcome.Page that all of the breaker's failures in a row have, or zero
	recent   errorCounts // see errorOutliers
	recentAt int64       // when recent was last updated

	nextProbeAt       atomic.Int64  // next time that a request may be the probe, if gateBreaker is set
	slowStartAt       atomic.Int64  // start of slow start, if gateSlow is set
	backgroundProbeAt atomic.Int64  // next time that a background probe is due
	probeSentAt       atomic.Int64  // start of the latest background probe
	probeReason       atomic.Uint32 // ProbeReason of the latest background probe
}

// The bits of Endpoint.gate are the reasons to look closer before a request is sent.
// For a healthy endpoint none is set, and the check is a single atomic load.
const (
	gateBreaker      uint32 = 1 << iota // this node's breaker is not closed
	gatePeers                           // other nodes of the region report open breakers
	gateChecks                          // health checks fail
	gateEjected                         // ejected as an outlier
	gateStalled                         // this node cannot reach the remote gateway
	gateUnreachable                     // no connection can be opened
	gateNew                             // it has not passed its first health check
	gateSlow                            // in slow start: it gets a part of its share
	gateFailing                         // the breaker has counted failures, but is closed
	gateReached                         // the breaker opened although the endpoint accepts connections
	gateAnswers                         // the breaker opened because of error responses, which may be those of a single page
	gateTimedOut                        // the breaker opened because of timeouts
	gatePaused                          // the breaker opened only briefly, because the endpoint is busy
	gatePeersReached                    // the breakers of gatePeers opened although the endpoint accepts connections
	gateUnchecked                       // with gateNew: no health check has had a result yet

	gateBlocked        = gatePeers | gateChecks | gateEjected | gateUnreachable | gateNew
	gateUnusable       = gateBlocked | gateBreaker | gateStalled
	gateBreakerDetails = gateReached | gateAnswers | gateTimedOut | gatePaused
)

// load is what balancing policies compare.
type load struct {
	Queued         atomic.Int64 // requests that wait for a connection, or were canceled and may still keep it busy; counted by the caller
	inflight       atomic.Int64
	waiting        atomic.Int64 // requests without a response header yet
	lastResponseAt atomic.Int64 // when the endpoint last sent a response header; 0 = never
	askedAt        atomic.Int64 // start of the first request since the last response
	failedLast     atomic.Bool  // the latest attempt failed, got a server error or was throttled
	peak           peakEWMA
}

// NewEndpoint returns an endpoint that is new at now: beside older ones it begins with
// slow start.
func NewEndpoint(now time.Time, url, region string) *Endpoint {
	e := &Endpoint{url: url, region: region, hash: xxhash.Sum64String(url), createdAt: now}
	e.settings.Store(&Settings{})
	e.gate.Store(gateSlow)
	return e
}

// NewEndpointAt returns the endpoint for one of the addresses that the host name in url
// resolves to.
func NewEndpointAt(now time.Time, url, address, region string) *Endpoint {
	e := NewEndpoint(now, url, region)
	e.address = address
	e.addressHash = xxhash.Sum64String(address)
	return e
}

// URL returns the endpoint's URL as the route table has it.
func (e *Endpoint) URL() string { return e.url }

// Address returns the resolved address, or "" if the URL contains an address.
func (e *Endpoint) Address() string { return e.address }

// Region returns the endpoint's region.
func (e *Endpoint) Region() string { return e.region }

// Configure replaces the settings and keeps all counters.
func (e *Endpoint) Configure(s Settings) {
	e.settings.Store(&s)
	if !s.Checked && e.IsNew() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.clearCause(causeNew)
		e.setGate(gateUnchecked, false)
	}
}

// Inflight returns the number of attempts that have begun and not ended.
func (e *Endpoint) Inflight() int { return int(e.inflight.Load()) }

// AddInflight changes Inflight by n, for open connections that began at another Endpoint with the same address.
func (e *Endpoint) AddInflight(n int) { e.inflight.Add(int64(n)) }

// Latency returns a moving average that follows peaks immediately and decays over 10 s.
// It is 0 before the first response.
func (e *Endpoint) Latency(now time.Time) time.Duration {
	return time.Duration(e.peak.at(e.offset(now)))
}

// NeverAnswered reports whether this node has not had a response of the endpoint yet.
// It then relies on the reports of other nodes: see Decide.
func (e *Endpoint) NeverAnswered() bool { return e.lastResponseAt.Load() == 0 }

// Usable reports whether the endpoint may get requests without limit. It is for callers
// without a Balancer, and costs one atomic load.
func (e *Endpoint) Usable() bool { return e.gate.Load()&gateUnusable == 0 }

// AcceptsConnections reports whether connections to the endpoint can be opened, as far as this node knows.
func (e *Endpoint) AcceptsConnections() bool {
	gate := e.gate.Load()
	return gate&gateUnreachable == 0 && gate&(gateBreaker|gateReached) != gateBreaker
}

// FailsChecks reports whether the endpoint is unhealthy by its health check.
func (e *Endpoint) FailsChecks() bool { return e.gate.Load()&gateChecks != 0 }

// AnsweredSince reports whether the endpoint has sent a response header since then.
func (e *Endpoint) AnsweredSince(then time.Time) bool {
	return !e.NeverAnswered() && e.lastResponseAt.Load() >= e.offset(then)
}

// Begin is called when an attempt is sent to the endpoint.
func (e *Endpoint) Begin(now time.Time) {
	e.inflight.Add(1)
	if e.waiting.Load() == 0 || e.askedAt.Load() <= e.lastResponseAt.Load() {
		e.askedAt.Store(e.offset(now)) // before waiting is increased, so that no reader combines it with an old time
	}
	e.waiting.Add(1)
}

// CancelPick is called instead of Begin if the request is not sent after all. picked is
// the time of the Pick. If the request was to be a probe, another one may be.
func (e *Endpoint) CancelPick(now, picked time.Time) {
	if e.gate.Load()&gateBreaker != 0 {
		e.reportToBreaker(now, Outcome{Kind: Canceled, Latency: now.Sub(picked)})
	}
}

// Answer is called when the response header has arrived, before End. The kind of o is
// OK or Unavailable.
func (e *Endpoint) Answer(now time.Time, o Outcome) {
	e.recordOutcome(now, o)
	e.waiting.Add(-1)
}

// End is called with the outcome when an attempt is over.
func (e *Endpoint) End(now time.Time, o Outcome) {
	e.inflight.Add(-1)
	if o.Answered {
		if o.Later && o.ServerError {
			e.errors.Add(1)
			e.failedLast.Store(true)
		}
		if o.Later && o.Throttled {
			e.failedLast.Store(true)
		}
		if o.Kind.Failed() || o.Later {
			if o.Kind.Failed() && !o.ServerError {
				e.lateFailures.Add(1)
			}
			e.reportToBreaker(now, o)
		}
		return
	}
	e.recordOutcome(now, o)
	e.waiting.Add(-1)
}

// recordOutcome counts the outcome of an attempt, once for each.
func (e *Endpoint) recordOutcome(now time.Time, o Outcome) {
	at := e.offset(now)
	if o.Kind == OK || o.Kind == Unavailable {
		e.lastResponseAt.Store(at)
	}
	e.countOutcome(o)
	if o.Kind == Abandoned {
		o.Kind = Canceled // the client's patience is no evidence against the endpoint
	}
	failed := o.Kind.Failed() || o.ServerError || o.Throttled
	if o.Kind != Canceled && failed != e.failedLast.Load() {
		e.failedLast.Store(failed)
	}
	isSuccess := o.Kind == OK && !o.ServerError && !o.Throttled
	if o.Latency > 0 && (isSuccess || o.Kind == TimedOut || o.Kind == Stalled) {
		e.peak.observe(at, o.Latency) // not for error responses, which are often quick
	}
	if !o.Later || e.gate.Load()&gateBreaker != 0 {
		e.reportToBreaker(now, o)
	}
}

// reportToBreaker passes an outcome to the breaker. It takes no lock for a success of a
// healthy endpoint, by far the most common case.
func (e *Endpoint) reportToBreaker(now time.Time, o Outcome) {
	if o.Kind == OK && o.ServerError && e.settings.Load().Breaker.CountsServerErrors {
		o.Kind = Unavailable
	}
	if o.Kind == Unavailable && e.settings.Load().IgnoresErrors {
		o.Kind = OK
		o.Busy = false
	}
	gate := e.gate.Load()
	if !o.Kind.Failed() && gate&(gateBreaker|gateFailing) == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if o.Kind == ConnectFailed {
		e.noteRefusal()
	}
	answered := o.Kind == TimedOut && e.AnsweredSince(now.Add(-o.Latency))
	if o.Kind.Failed() && gate&gateBreaker == 0 && !isFault(o.Kind, answered) {
		return
	}
	e.notePage(o)
	began := now.Add(-o.Latency)
	next := e.breaker.Report(now, began, o.Kind, e.settings.Load().Breaker, e.jitter(now))
	if o.Busy && next.OpenedAt.After(e.breaker.OpenedAt) && e.pause(now) {
		return
	}
	e.setBreaker(now, next, o.Kind)
}

// noteRefusal records that the endpoint accepts no connections. If its breaker is open for another reason, such as the
// resets of a dying process, it now closes as soon as the endpoint is back. The caller holds e.mu.
func (e *Endpoint) noteRefusal() {
	if e.gate.Load()&gateReached != 0 {
		e.setGate(gateBreakerDetails, false)
		e.causes[causeBreaker].reason = ConnectFailed.String()
	}
}

// setBreaker stores the breaker's next state. reason is the outcome that led to it. The caller holds e.mu.
func (e *Endpoint) setBreaker(now time.Time, next Breaker, reason OutcomeKind) {
	opened := next.OpenedAt.After(e.breaker.OpenedAt)
	closed := next.ClosedAt.After(e.breaker.ClosedAt)
	e.breaker = next
	e.setGate(gateFailing, next.Failures > 0)
	switch {
	case opened:
		e.setGate(gateBreakerDetails, false)
		if reason != ConnectFailed && !e.settings.Load().Gateway {
			e.setGate(gateReached, true)
			e.setGate(gateAnswers, reason == Unavailable)
			e.setGate(gateTimedOut, reason == TimedOut)
		}
		e.setCause(causeBreaker, now, reason.String())
	case closed:
		if e.gate.Load()&gatePaused == 0 {
			e.beginSlowStart(now)
		}
		e.clearCause(causeBreaker)
		e.setGate(gateBreakerDetails, false)
	}
	if !next.OpenedAt.IsZero() {
		e.nextProbeAt.Store(e.offset(next.NextProbe()))
	}
}

// ready reports whether the endpoint may get a request at now, and whether only as a
// probe, which has to be claimed.
func (e *Endpoint) ready(now time.Time, gate uint32) (ok, probe bool) {
	switch {
	case gate&gateUnusable == 0:
		return true, false
	case gate&(gateBlocked|gateStalled) != 0:
		return false, false
	}
	return e.offset(now) >= e.nextProbeAt.Load(), true
}

// claim reports whether the caller may send its request, after making it the probe if
// one is needed.
func (e *Endpoint) claim(now time.Time) bool {
	if e.gate.Load()&gateUnusable == 0 {
		return true
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if ok, probe := e.ready(now, e.gate.Load()); !ok || !probe {
		return ok
	}
	next, ok := e.breaker.Claim(now)
	e.setBreaker(now, next, OK)
	return ok
}

// offset returns the nanoseconds from createdAt to now.
func (e *Endpoint) offset(now time.Time) int64 { return int64(now.Sub(e.createdAt)) }

// jitter returns a number in [0,1) that differs between nodes and over time.
func (e *Endpoint) jitter(now time.Time) float64 {
	return fraction(scramble(e.hash ^ e.addressHash ^ uint64(now.UnixNano())))
}

// setGate sets or clears bits. The caller holds e.mu.
func (e *Endpoint) setGate(bit uint32, on bool) {
	if on {
		e.gate.Or(bit)
	} else {
		e.gate.And(^bit)
	}
}

// scramble is the finalizer of splitmix64: each bit of x changes about half of the
// result's bits.
func scramble(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// fraction maps x to [0,1).
func fraction(x uint64) float64 { return float64(x>>11) / (1 << 53) }

// peakEWMA is a moving average of latency that jumps up to peaks and decays with
// ewmaDecay, as in Finagle's PeakEwma.
type peakEWMA struct {
	bits atomic.Uint64 // the average in ns, as a float64
	seen atomic.Int64  // time of the last latency
}

const ewmaDecay = 10 * time.Second

// at returns the average in ns, decayed until now. It is 0 before the first latency.
func (p *peakEWMA) at(now int64) float64 {
	v := math.Float64frombits(p.bits.Load())
	if age := now - p.seen.Load(); v > 0 && age > int64(time.Second) {
		// Without the decay, one slow response could keep requests away for ever.
		v *= math.Exp(-float64(age) / float64(ewmaDecay))
	}
	return v
}

// observe adds a latency. If two come at the same moment, one may be lost.
func (p *peakEWMA) observe(now int64, latency time.Duration) {
	old := math.Float64frombits(p.bits.Load())
	sample := float64(latency)
	age := max(0, now-p.seen.Swap(now))
	if sample < old {
		sample += (old - sample) / (1 + float64(age)/float64(ewmaDecay)) // about exp(-age/ewmaDecay), in less time
	}
	p.bits.Store(math.Float64bits(sample))
}
