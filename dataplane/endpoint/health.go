package endpoint

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/dial"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// health is the state of health checks and background probes of an endpoint.
type health struct {
	mismatch     atomic.Pointer[upstream.ProtocolMismatch] // found last; nil if the protocol is right
	connectivity connectivity

	mu         sync.Mutex // guards the rest
	evaluation Evaluation
	assigned   bool     // this node has to check the endpoint
	partners   []string // the other nodes that do, or would if one of them fell silent
	check      failover.Check
	checking   bool
	probe      chan struct{} // closed when the probe in progress is over; nil if there is none
	loggedLast failover.Status
}

// Evaluation says when the reports of the mesh were last evaluated, and what they were
// then. They are evaluated again when something has changed, and at least once a second,
// because reports expire.
type Evaluation struct {
	revision uint64
	check    failover.CheckVerdict
	at       time.Time
}

// IsDue reports whether reports have to be evaluated at now, and if so notes that they are.
// revision changes with the reports; check is the result of this node's own checks.
func (e *Evaluation) IsDue(now time.Time, revision uint64, check failover.CheckVerdict) bool {
	if e.revision == revision && e.holds(now, check) {
		return false
	}
	*e = Evaluation{revision: revision, check: check, at: now}
	return true
}

// holds reports whether e is still valid, if the reports have not changed.
func (e *Evaluation) holds(now time.Time, check failover.CheckVerdict) bool {
	return e.check == check && now.Sub(e.at) < time.Second
}

// IsHealthDue reports whether UpdateHealth has something to do even if no report has changed.
func (e *Endpoint) IsHealthDue(now time.Time) bool {
	h := e.health
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.evaluation.holds(now, h.check.Verdict) || h.assigned && !h.checking && h.check.Due(now)
}

// UpdateHealth applies what the nodes of the region report on the endpoint, and starts a
// health check if one is due and this node has to do it. view has the reports; revision
// changes with them.
func (e *Endpoint) UpdateHealth(now time.Time, service *routetable.Service, view *failover.View, revision uint64) {
	h, spec := e.health, service.Check
	h.mu.Lock()
	if h.evaluation.IsDue(now, revision, h.check.Verdict) {
		reports, checked := e.reports(now, service, view, h.check), h.assigned
		h.partners = nil
		if spec != nil {
			h.partners = reports.Partners()
		}
		if h.assigned = spec != nil && reports.Assigned(); !h.assigned {
			h.check = failover.Check{} // another node checks the endpoint now
			e.forgetFault(checked)
		}
		e.State.ApplyDecision(now, reports.Decide(e.State.NeverAnswered()))
	}
	due := h.assigned && spec != nil && !h.checking && h.check.Due(now)
	h.checking = h.checking || due
	h.mu.Unlock()
	if due {
		e.node.Spawn(func() { e.runCheck(spec) })
	}
}

// reports returns what the nodes of the region report on the endpoint. This node's own
// report gets the result of its latest check, which the mesh may not know yet.
func (e *Endpoint) reports(now time.Time, service *routetable.Service, view *failover.View, check failover.Check) failover.EndpointReports {
	reports := view.ReportsOnAddress(now, service.Name, e.Address.URL, e.State.Address(), e.State.Region(), CheckInterval(service))
	for i := range reports.Witnesses {
		if own := &reports.Witnesses[i]; own.ID == reports.Self {
			own.Check = check.Verdict
			if !own.Open {
				own.Reason = check.Failure
			}
		}
	}
	return reports
}

// CheckPartners returns the other nodes that check the endpoint, if this one does too.
func (e *Endpoint) CheckPartners() []string {
	e.health.mu.Lock()
	defer e.health.mu.Unlock()
	return e.health.partners
}

// CheckInterval returns the time between two health checks of a service's endpoints; 0 if
// it has none.
func CheckInterval(service *routetable.Service) time.Duration {
	if service.Check == nil {
		return 0
	}
	return time.Duration(service.Check.Interval)
}

// runCheck does one health check and records the result.
func (e *Endpoint) runCheck(spec *routetable.HealthCheck) {
	failure, begun := "", time.Now()
	status, err := e.probe(spec, time.Duration(spec.Timeout))
	e.NoteError(err)
	switch {
	case err != nil:
		failure = failureOf(err)
		if f := e.health.connectivity.fault.Load(); f != nil {
			failure = f.reason
		}
	case spec.GRPC != nil && status == http.StatusServiceUnavailable:
		failure = "not serving"
	case !spec.IsGood(status):
		failure = fmt.Sprintf("status %d", status)
	}
	h := e.health
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checking = false
	e.forgetFault(!h.assigned)
	if dial.IsLocalFailure(err) || err != nil && e.node.Pauses.Since(begun) {
		return // the fault is this node's; the next check will tell
	}
	h.check = h.check.Observe(time.Now(), failure, failover.CheckConfig{
		Interval: time.Duration(spec.Interval), Rise: spec.HealthyAfter, Fall: spec.UnhealthyAfter,
	}, rand.Float64())
}

// failureOf says why a check failed. It leaves out the port of this node, which differs each time: else the mesh would
// get a new report after each check.
func failureOf(err error) string {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Source == nil {
		return err.Error()
	}
	return strings.ReplaceAll(err.Error(), op.Source.String()+"->", "")
}

// forgetFault forgets why connections to an endpoint of another region failed, if outdated. Most are
// opened by health checks, which a node does there only while no node of that region is alive.
// health.mu is held.
func (e *Endpoint) forgetFault(outdated bool) {
	if outdated && !e.Local {
		e.health.connectivity.fault.Store(nil)
		e.health.connectivity.logged = "" // it was not reached again
	}
}

// Probe probes the endpoint in the background: by spec, its health check, or if that is
// nil with "OPTIONS *" (RFC 9110, section 9.3.7), to which any response will do.
func (e *Endpoint) Probe(spec *routetable.HealthCheck) { e.startProbe(spec, func() {}) }

// startProbe is Probe. It returns what is closed when the probe is over. If there is one already it waits for that;
// otherwise it calls begins.
func (e *Endpoint) startProbe(spec *routetable.HealthCheck, begins func()) (over <-chan struct{}) {
	h := e.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.probe != nil {
		return h.probe
	}
	done := make(chan struct{})
	h.probe = done
	begins()
	e.node.Spawn(func() {
		defer close(done)
		begun := time.Now()
		status, err := e.probe(spec, e.State.ProbeTimeout()+h.connectivity.usualTime())
		e.NoteError(err)
		outcome := probeOutcome(status, err)
		if err == nil && spec != nil && spec.IsGood(status) {
			outcome = failover.OK
		}
		if late, ok := errors.AsType[net.Error](err); ok && late.Timeout() {
			outcome = failover.TimedOut // also while it connects: a busy server may have no room for connections
		}
		e.State.ProbeDone(time.Now(), e.node.AdjustForPause(outcome, begun))
		h.mu.Lock()
		defer h.mu.Unlock()
		h.probe = nil
	})
	return done
}

// LogState logs when the endpoint goes out of use and when it comes back. A half-open
// breaker is neither.
func (e *Endpoint) LogState(now time.Time, upstream string) {
	state := e.State.State(now)
	if state.Status == failover.HalfOpen || e.State.OnlyUnreachable() { // LogConnectivity logs the latter
		return
	}
	h := e.health
	h.mu.Lock()
	last := h.loggedLast
	h.loggedLast = state.Status
	h.mu.Unlock()
	if state.Status == last {
		return
	}
	level, event := zerolog.InfoLevel, "endpoint changed state"
	if state.Status != failover.Closed {
		level = zerolog.WarnLevel
	} else {
		h.mismatch.Store(nil)
	}
	switch failover.Open {
	case state.Status:
		event = "breaker opened"
	case last:
		event = "breaker closed"
	}
	e.node.Log.WithLevel(level).Str("upstream", upstream).Str("endpoint", e.Address.URL).Func(e.logAddress).
		Str("state", state.Status.String()).Str("was", last.String()).Str("reason", e.reason(state)).Msg(event)
}

// Verdict returns what this node reports on the endpoint to others, or false if that is
// nothing.
func (e *Endpoint) Verdict(upstream string) (failover.Verdict, bool) {
	e.health.mu.Lock()
	check := e.health.check
	e.health.mu.Unlock()
	v, ok := e.State.Verdict(upstream, check)
	if v.Open {
		v.Reason = e.explain(v.Reason)
	}
	return v, ok
}
