package endpoint

import (
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/sched"

	"github.com/meshgw/meshgw/routetable"
)

// health is the state of health checks and background probes of an endpoint.
type health struct {
	mismatch     atomic.Pointer[upstream.ProtocolMismatch] // found last; nil if the protocol is right
	connectivity connectivity
	probing      atomic.Bool

	mu         sync.Mutex // guards the rest
	evaluation Evaluation
	assigned   bool     // this node has to check the endpoint for the mesh
	unreported bool     // no node reports results of checks
	partners   []string // the other nodes that do, or would if one of them fell silent
	check      failover.Check
	throughput failover.Throughput
	checking   bool
	earlyAt    time.Time // start of the latest check that ran early because requests piled up
	ownCheckAt time.Time // start of the latest check that this node ran without being assigned
	loggedLast failover.Status
	wasFailing bool      // the reports of the last evaluation have ruled the endpoint out
	failedAt   time.Time // when the reports last said that the checks fail
	failure    string    // the reason that they gave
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
	if !h.evaluation.holds(now, h.check.Verdict) {
		return true
	}
	return h.assigned && !h.checking && h.check.Due(now)
}

// IsSettled reports whether the endpoint has no requests and no fault, and nothing is left to probe or to log.
func (e *Endpoint) IsSettled() bool {
	h := e.health
	isBusy := e.State.Inflight() > 0 || e.State.Queued.Load() > 0 || h.probing.Load()
	if isBusy || !e.State.Usable() || e.CannotConnect() {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.loggedLast == failover.Closed && h.connectivity.logged == "" && !h.connectivity.retrying
}

// UpdateHealth applies what the nodes of the region report on the endpoint, and starts a
// health check if one is due and this node has to do it. view has the reports; revision
// changes with them.
func (e *Endpoint) UpdateHealth(
	now time.Time,
	service *routetable.CompiledUpstream,
	view *failover.View,
	revision uint64,
) {
	h := e.health
	spec := service.Check
	if !e.isUsedDirectly(service) || e.Configured.SkipCheck {
		spec = nil
	}
	h.mu.Lock()
	if h.evaluation.IsDue(now, revision, h.check.Verdict) {
		reports := e.reports(now, service, view, h.check)
		checked := h.assigned
		h.partners = nil
		if spec != nil {
			h.partners = reports.Partners()
		}
		h.assigned = spec != nil && reports.Assigned()
		if !h.assigned {
			h.check = failover.Check{} // another node checks the endpoint now
			e.forgetFault(checked)
		}
		e.State.ApplyDecision(now, h.keepFailure(now, spec, reports, reports.Decide(e.State.NeverAnswered())))
		if reports.AnyCheck(failover.CheckUp) {
			e.State.PassFirstCheck(now)
		}
		h.unreported = !reports.AnyCheck(failover.CheckUp) && !reports.AnyCheck(failover.CheckDown)
	}
	due := spec != nil && !h.checking && e.claimCheck(now, spec)
	h.checking = h.checking || due
	h.mu.Unlock()
	if due {
		e.node.Spawn(func() { e.runCheck(spec) })
	}
}

// keepFailure keeps an unhealthy endpoint out of use while other nodes take over its checks and have no result yet.
// health.mu is held.
func (h *health) keepFailure(
	now time.Time,
	spec *routetable.HealthCheck,
	reports failover.EndpointReports,
	d failover.Decision,
) failover.Decision {
	// A failure counts as lasting until now, because a pause of the process may have delayed this evaluation.
	if h.wasFailing {
		h.failedAt = now
	}
	h.wasFailing = d.Checks
	switch {
	case d.Checks:
		h.failure = d.Reason
	case spec == nil || reports.AnyCheck(failover.CheckUp):
		h.failedAt = time.Time{}
	case now.Sub(h.failedAt) < time.Duration(spec.UnhealthyAfter)*time.Duration(spec.Interval+spec.Timeout):
		d.Checks = true
		d.Reason = h.failure
	}
	return d
}

// isUsedDirectly reports whether this node would connect to the endpoint itself to balance requests. A node checks no
// other endpoints, even if their own region has no node that could check them.
func (e *Endpoint) isUsedDirectly(service *routetable.CompiledUpstream) bool {
	isAllowed := service.Failover &&
		(len(service.Regions) == 0 || slices.Contains(service.Regions, e.Configured.Region))
	return e.Local || (service.Direct && isAllowed)
}

// claimCheck reports whether this node should start a health check now. health.mu is held.
func (e *Endpoint) claimCheck(now time.Time, spec *routetable.HealthCheck) bool {
	h := e.health
	interval := time.Duration(spec.Interval)
	switch {
	case !h.assigned:
		if now.Sub(h.ownCheckAt) < interval || !e.needsOwnCheck(now, spec) {
			return false
		}
		h.ownCheckAt = now
		return true
	case h.check.Due(now):
		return true
	case h.check.Verdict == failover.CheckDown:
		return false
	case h.check.Run < 0: // the last check has failed, and waiting requests depend on the verdict
		return spec.FastInterval == 0 && e.State.PilesUp(now)
	case now.Sub(h.earlyAt) >= interval && e.State.PilesUp(now): // a slow service gets at most twice the checks
		h.earlyAt = now
		return true
	}
	return false
}

// needsOwnCheck reports whether this node has to check an endpoint although other nodes are assigned to it: to close its
// own breaker, or because the others report nothing on a new endpoint. They may not know the same addresses.
func (e *Endpoint) needsOwnCheck(now time.Time, spec *routetable.HealthCheck) bool {
	overdue := now.Sub(e.Created) > time.Duration(spec.Interval+spec.Timeout)
	if e.State.CheckClosesBreaker() {
		return true
	}
	return e.State.IsNew() && e.health.unreported && overdue
}

// reports returns what the nodes of the region report on the endpoint. This node's own
// report gets the result of its latest check, which the mesh may not know yet.
func (e *Endpoint) reports(
	now time.Time,
	service *routetable.CompiledUpstream,
	view *failover.View,
	check failover.Check,
) failover.EndpointReports {
	interval := CheckInterval(service)
	reports := view.ReportsOnAddress(now, service.Name, e.Configured.URL, e.State.Address(), e.State.Region(), interval)
	if alone := view.IfCutOffFrom(reports.Checkers); alone != nil && service.Check != nil && e.isUsedDirectly(service) {
		return e.reports(now, service, alone, check)
	}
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

// IsUnchecked reports whether the endpoint is new, and its first health check by this node has not ended yet.
func (e *Endpoint) IsUnchecked() bool {
	if !e.State.IsNew() {
		return false
	}
	e.health.mu.Lock()
	defer e.health.mu.Unlock()
	return e.health.check.Next.IsZero()
}

// CheckPartners returns the other nodes that check the endpoint, if this one does too.
func (e *Endpoint) CheckPartners() []string {
	e.health.mu.Lock()
	defer e.health.mu.Unlock()
	return e.health.partners
}

// CheckInterval returns the time between two health checks of a service's endpoints; 0 if
// it has none.
func CheckInterval(service *routetable.CompiledUpstream) time.Duration {
	if service.Check == nil {
		return 0
	}
	return time.Duration(service.Check.Interval)
}

// runCheck does one health check and records the result.
func (e *Endpoint) runCheck(spec *routetable.HealthCheck) {
	sched.GrowStack()
	failure := ""
	begun := time.Now()
	servedBefore := e.State.Totals().Measured
	status, err := e.sendCheck(spec)
	switch {
	case errors.Is(err, errUnexpected), err != nil && e.checksApart(spec):
		failure = checkFailureOf(err, spec)
	case err != nil:
		e.NoteError(err)
		failure = failureOf(err)
		if f := e.health.connectivity.fault.Load(); f != nil {
			failure = f.reason
		}
	case spec.GRPC != nil && status == http.StatusServiceUnavailable:
		failure = "not serving"
	case !spec.IsGood(status):
		failure = failover.StatusReason(status)
	}
	if failure != "" && e.Configured.CheckPort != 0 {
		failure = failover.CheckedAt(failure, e.checkPortURL(spec))
	}
	h := e.health
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checking = false
	e.forgetFault(!h.assigned)
	if dial.IsLocalFailure(err) || (err != nil && e.node.Pauses.Since(begun)) {
		return // the fault is this node's; the next check will tell
	}
	now := time.Now()
	served := e.State.Totals().Measured
	if err != nil && e.isOnlyBusy(spec, now.Sub(begun), served-servedBefore) {
		h.check.Next = now.Add(time.Duration(spec.Interval))
		return
	}
	if failure == "" {
		h.throughput.Learn(now, served)
	}
	e.recordCheck(now, begun, spec, failure)
}

// isOnlyBusy reports whether a failed check has timed out in the queue of a working endpoint, which has served so many
// requests meanwhile. Such a check has no result. health.mu is held.
func (e *Endpoint) isOnlyBusy(spec *routetable.HealthCheck, took time.Duration, served uint64) bool {
	switch {
	case took < time.Duration(spec.Timeout), e.checksApart(spec):
		return false
	case e.protocol == routetable.TCP:
		return false // the kernel accepts connections for a hung process too
	case e.State.IsNew(), e.health.check.Verdict == failover.CheckDown:
		return false
	}
	return e.health.throughput.IsKeptUp(served, took)
}

// recordCheck applies the result of a check that started at begun. failure is empty if the check has passed. health.mu
// is held.
func (e *Endpoint) recordCheck(now, begun time.Time, spec *routetable.HealthCheck, failure string) {
	h := e.health
	config := failover.CheckConfig{
		Interval:     time.Duration(spec.Interval),
		FastInterval: time.Duration(spec.FastInterval),
		Rise:         spec.HealthyAfter,
		Fall:         spec.UnhealthyAfter,
	}
	// One passed check is enough for a new endpoint, unless it has already been found unhealthy.
	hasFailed := h.check.Verdict == failover.CheckDown || e.State.FailsChecks()
	if e.State.IsNew() && !hasFailed {
		config.Rise = 1
	}
	if h.assigned {
		h.check = h.check.Observe(now, failure, config, rand.Float64())
	}
	switch {
	case failure != "":
		e.State.SetUnchecked(false)
	case !e.State.IsNew() || !hasFailed:
		e.State.CheckPassed(now, begun)
	}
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
		e.health.connectivity.logged = "" // so that no recovery is logged: the endpoint was not reached again
	}
}

// LogState logs when the endpoint goes out of use and when it comes back. A half-open
// breaker is neither, and nor is the wait for the first health check.
func (e *Endpoint) LogState(now time.Time, upstream string) {
	state := e.State.State(now)
	// LogConnectivity logs the endpoints that are only unreachable.
	if state.Status == failover.HalfOpen || e.State.OnlyNew() || e.State.OnlyUnreachable() {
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
	level := zerolog.InfoLevel
	event := "endpoint changed state"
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
	e.node.Log.WithLevel(level).Str("upstream", upstream).Str("endpoint", e.Configured.URL).Func(e.logAddress).
		Str("state", state.Status.String()).Str("was", last.String()).Str("reason", e.reason(state)).Msg(event)
}

// Verdict returns what this node reports on the endpoint to others, or false if that is
// nothing.
func (e *Endpoint) Verdict(upstream string) (failover.Verdict, bool) {
	if e.Configured.Socket != "" {
		return failover.Verdict{}, false // the same path is another process on every machine
	}
	e.health.mu.Lock()
	check := e.health.check
	e.health.mu.Unlock()
	v, ok := e.State.Verdict(upstream, check)
	if v.Open {
		v.Reason = e.explain(v.Reason)
	}
	return v, ok
}
