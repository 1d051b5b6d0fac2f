package live

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// regionResults is what the results of real requests say about an upstream in one region.
type regionResults struct {
	judge failover.RegionJudge

	failingSince atomic.Pointer[time.Time] // nil unless the region is failing

	fault       failover.Fault // what the log has said last; UpstreamState.regionMu guards it
	recoveredAt time.Time      // when it last stopped failing; guarded by regionMu
}

// activeFor is how long a node's level counts as based on requests after the last response.
const activeFor = 10 * time.Second

// judgesResults reports whether the results of requests can move the traffic of u. They must not move the traffic of a
// table on trial, which would hide its errors from the comparison.
func (u *Upstream) judgesResults() bool {
	return u.ErrorPercent > 0 && len(u.otherRegions) > 0 && u.Trial == ""
}

// RecordResult counts what the region of e has done with a request. client is the hash of the client's address.
// isMovable says that this node was free to choose the region.
func (u *Upstream) RecordResult(now time.Time, e *endpoint.Endpoint, client uint64, r failover.Result, isMovable bool) {
	plan := u.RegionPlan.Load()
	if plan.Regions[0].results == nil {
		return
	}
	i := plan.indexOf(e)
	if i < 0 {
		return
	}
	judge := &plan.Regions[i].results.judge
	if e.Gateway == "" && e.Configured.Backup == 0 {
		judge.Record(now, client, r)
	}
	if isMovable && plan.Split.Moves[i].In > 0 {
		judge.RecordMoved(client, r)
	}
}

// PickToTestRegion returns an endpoint or a gateway of a failing region, if this request should test that region. It
// tests only the allowed regions. The result is nil for nearly all requests. client is the hash of the client's
// address.
func (p *RegionPlan) PickToTestRegion(
	allowed routetable.RegionSet, now time.Time, key, client uint64,
) *endpoint.Endpoint {
	if p.steady {
		return nil
	}
	for i, move := range p.Split.Moves {
		r := &p.Regions[i]
		// The errors of its tests would make a follower an active node that has no verdict, and so a vote against it.
		isFollower := i == 0 && r.ownJudgement.Fault == failover.NoFault
		needsTest := move.Probe && r.results != nil && !isFollower
		if needsTest && allowed.Allows(r.Region) && !p.isHopeless(client) && r.results.judge.ClaimProbe(now) {
			return r.Pick(now, key, nil)
		}
	}
	return nil
}

func (p *RegionPlan) isHopeless(client uint64) bool {
	for i := range p.Regions {
		if p.Regions[i].Judgement.IsHopeless(client) {
			return true
		}
	}
	return false
}

// judgeRegion returns the results of u in a region, and what this node concludes from them. The results are nil if they
// don't count for u. The caller holds regionMu.
func (u *Upstream) judgeRegion(now time.Time, region string) (*regionResults, failover.Judgement) {
	if !u.judgesResults() {
		return nil, failover.Judgement{}
	}
	results := u.Shared.results[region]
	if results == nil {
		results = new(regionResults)
		u.Shared.results[region] = results
	}
	if u.isServedByBackup(region) {
		results.judge.Acquit()
	}
	settings := failover.JudgeSettings{ErrorPercent: u.ErrorPercent, ResponseTimeout: u.Timeouts.Response}
	return results, results.judge.Judge(now, settings)
}

// followNeighbours adds what most nodes of this node's region publish to this node's own judgement of that region.
func (u *Upstream) followNeighbours(own failover.Judgement, mesh *Mesh, region string) failover.Judgement {
	if !u.judgesResults() || u.isServedByBackup(region) {
		return own
	}
	published := mesh.View.Level(u.Name, region).Apply(failover.Region{})
	own.Fault = cmp.Or(own.Fault, published.Fault)
	own.Withheld = max(own.Withheld, published.Withheld)
	return own
}

// hasNewFault takes the latest results into account, and reports whether they have changed the verdict on this node's
// region since plan was made.
func (u *Upstream) hasNewFault(now time.Time, plan *RegionPlan) bool {
	home := &plan.Regions[0]
	if home.results == nil {
		return false
	}
	u.Shared.regionMu.Lock()
	defer u.Shared.regionMu.Unlock()
	_, judgement := u.judgeRegion(now, home.Region)
	return judgement.Fault != home.ownJudgement.Fault
}

// settleResults ends the delays that keep no request away or send requests to no better place, forgets the regions that
// plan does not judge, and logs new verdicts. The caller holds regionMu.
func (p *Planner) settleResults(u *Upstream, plan *RegionPlan) {
	for name := range u.Shared.results {
		isJudged := func(r PlannedRegion) bool { return r.Region == name && r.results != nil }
		if !slices.ContainsFunc(plan.Regions, isJudged) {
			delete(u.Shared.results, name)
		}
	}
	failsMoved := slices.ContainsFunc(plan.Regions, func(r PlannedRegion) bool {
		return r.ownJudgement.FailsMoved && r.Judgement.Fault == failover.NoFault
	})
	for i := range plan.Regions {
		r := &plan.Regions[i]
		if r.results == nil {
			continue
		}
		if plan.Split.Moves[i].Stuck || failsMoved || plan.isServedByJustRecovered(i) {
			r.results.judge.EndDelay()
		}
		r.results.noteFault(plan.MadeAt, r.Judgement.Fault)
		p.logJudgement(u, r)
	}
}

// justRecovered is how long after its recovery a region is no safer than another region that has recovered.
const justRecovered = 30 * time.Second

// isServedByJustRecovered reports whether a region other than the i-th gets requests and has only just recovered. Regions
// that have failed together must not leave their requests to the first of them to recover. The caller holds regionMu.
func (p *RegionPlan) isServedByJustRecovered(i int) bool {
	for j := range p.Regions {
		r := &p.Regions[j]
		isServing := j != i && r.results != nil && r.Judgement.Fault == failover.NoFault && p.Share(j) > 0
		if isServing && p.MadeAt.Sub(r.results.recoveredAt) < justRecovered {
			return true
		}
	}
	return false
}

// noteFault records when the region began to fail, and when it recovered. The caller holds regionMu.
func (r *regionResults) noteFault(now time.Time, fault failover.Fault) {
	if fault == failover.NoFault {
		if r.failingSince.Swap(nil) != nil {
			r.recoveredAt = now
		}
		return
	}
	r.failingSince.CompareAndSwap(nil, new(now))
}

func (p *Planner) logJudgement(u *Upstream, r *PlannedRegion) {
	j := r.Judgement
	switch j.Fault {
	case r.results.fault:
	case failover.NoFault:
		p.log.Info().Str("upstream", u.label()).Str("endpoint_region", r.Region).
			Msg("region serves requests again")
	default:
		p.log.Warn().Str("upstream", u.label()).Str("endpoint_region", r.Region).
			Stringer("reason", j.Fault).Msg("region is failing")
	}
	r.results.fault = j.Fault
}

// FailingSince returns since when this node has considered the region failing. It is zero if the region is not failing.
func (r *PlannedRegion) FailingSince() time.Time {
	if r.results == nil {
		return time.Time{}
	}
	if since := r.results.failingSince.Load(); since != nil {
		return *since
	}
	return time.Time{}
}

// Reason says why the region gets fewer requests than the state of its endpoints suggests. It is usually empty.
func (r *PlannedRegion) Reason() string {
	switch {
	case r.Judgement.Fault != failover.NoFault:
		return r.Judgement.Fault.String()
	case r.IsFull:
		return "it is full, and has no capacity for more requests"
	case r.isDrained:
		return "an operator has drained it"
	case r.isReportedDown:
		return "its nodes have taken the endpoints out of service"
	case r.Judgement.Withheld > 0:
		return "its requests succeed again, and return gradually"
	}
	return ""
}

// withBasis completes the level that this node publishes for its region. A healthy node says that it is idle only
// while another node disagrees, so that the reports of a healthy mesh don't change with its traffic.
func (u *Upstream) withBasis(now time.Time, mesh *Mesh, level failover.Level) failover.Level {
	if len(u.otherRegions) == 0 {
		return level // other regions have no choice, so the nodes need not agree
	}
	isActive := u.hasLocal(func(e *failover.Endpoint) bool { return e.AnsweredSince(now.Add(-activeFor)) })
	if !isActive && (level.IsImpaired() || mesh.View.IsQuestioned(u.Name)) {
		level.Basis = failover.BasisIdle
	}
	return level
}
