package live

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
)

// An upstream rests while the periodic work could neither learn nor change anything about it, and that work then skips
// it. Only CheckTable puts an upstream to rest, if canRest allows that. Everything that can make canRest false again has
// to wake the upstream: a request calls Wake, wakeForNews follows the mesh, and a new version of an upstream is awake.

// restAfter is how long an upstream stays awake after the start of a request.
const restAfter = 10 * time.Second

// activity says whether an upstream is in use or at rest.
type activity struct {
	isUsed  atomic.Bool              // a request has begun since the last CheckTable
	resting atomic.Pointer[Upstream] // the version of the upstream that rests; nil if none does
	usedAt  time.Time                // only CheckTable uses it
}

// sleepers is what a Planner knows about all resting upstreams.
type sleepers struct {
	changes atomic.Uint64 // counts the upstreams that have woken or begun to rest

	// The resting upstreams have taken these into account. Only CheckTable uses them.
	revision uint64
	mesh     *Mesh
}

// awakeList has the upstreams of a table that were awake at a value of sleepers.changes.
type awakeList struct {
	changes   uint64
	upstreams []*Upstream
}

// Wake must be called before a request is counted for u, reads its plan or uses one of its endpoints.
func (p *Planner) Wake(u *Upstream) {
	if !u.Shared.activity.isUsed.Load() {
		p.wakeForRequest(u)
	}
}

func (p *Planner) wakeForRequest(u *Upstream) {
	u.Shared.activity.isUsed.Store(true)
	if p.endRest(u) {
		p.UpdatePlan(time.Now(), u) // this also restarts the period over which the next rates are measured
	}
}

// Awake returns the upstreams of t that are not at rest, sorted by name and without those on trial. They include all
// upstreams with health checks, on_demand or open breakers. The result must not be modified.
func (p *Planner) Awake(t *Table) []*Upstream {
	changes := p.sleepers.changes.Load() // read first, so that no change is missed
	if last := t.awake.Load(); last != nil && last.changes == changes {
		return last.upstreams
	}
	next := &awakeList{changes: changes}
	for _, u := range t.Upstreams {
		if !u.isResting() {
			next.upstreams = append(next.upstreams, u)
		}
	}
	t.awake.Store(next)
	return next.upstreams
}

// AwakeWithTrial is like Awake, but adds the upstreams on trial, which never rest.
func (p *Planner) AwakeWithTrial(t *Table) []*Upstream {
	if t.Trial == nil {
		return p.Awake(t)
	}
	return slices.Concat(p.Awake(t), t.Trial.Live.Upstreams)
}

// CurrentPlan returns the plan of u for a status. The plan of a resting upstream is renewed first, because the order and
// the capacity of other regions change without waking it.
func (p *Planner) CurrentPlan(now time.Time, u *Upstream) *RegionPlan {
	plan := u.RegionPlan.Load()
	if len(plan.Regions) == 1 || !u.isResting() || plan.isRecent(now, p.revision()) {
		return plan
	}
	plan = p.UpdatePlan(now, u)
	if !plan.isSettled() {
		p.endRest(u)
	}
	return plan
}

func (u *Upstream) isResting() bool { return u.Shared.activity.resting.Load() == u }

// endRest has u checked at least once more, and reports whether it was at rest.
func (p *Planner) endRest(u *Upstream) bool {
	if u.Shared.activity.resting.Swap(nil) == nil {
		return false
	}
	p.sleepers.changes.Add(1)
	return true
}

// wakeForNews wakes the upstreams of t that something other than their own requests may have affected.
func (p *Planner) wakeForNews(t *Table, revision uint64) {
	mesh := p.Mesh.Load()
	if isRevised := revision != p.sleepers.revision; isRevised || mesh != p.sleepers.mesh {
		for _, u := range t.Upstreams {
			if isRevised || u.isQuestioned(mesh) {
				p.endRest(u)
			}
		}
	}
	p.sleepers.revision = revision
	p.sleepers.mesh = mesh
	if t.Trial == nil {
		return
	}
	for _, tried := range t.Trial.Live.Upstreams {
		if u := t.UpstreamByName[tried.Name]; u != nil {
			p.Wake(u) // the requests of the trial use its connections
		}
	}
}

// isQuestioned reports whether a node of this region sees a fault of u, on which this node has to vote.
func (u *Upstream) isQuestioned(mesh *Mesh) bool {
	return len(u.otherRegions) > 0 && mesh.View.IsQuestioned(u.Name)
}

// noteUse records whether a request for u has begun since the last call.
func (u *Upstream) noteUse(now time.Time) {
	if a := &u.Shared.activity; a.isUsed.Swap(false) {
		a.usedAt = now
	}
}

// restIfPossible puts u to rest if it can. u must just have been checked.
func (p *Planner) restIfPossible(now time.Time, u *Upstream) {
	if !p.canRest(now, u) {
		return
	}
	a := &u.Shared.activity
	a.resting.Store(u)
	if a.isUsed.Load() { // a request that has begun meanwhile may have found u still awake
		a.resting.Store(nil)
	}
	p.sleepers.changes.Add(1)
}

// canRest reports whether u has no requests, and neither a fault nor a timer that periodic work has to follow.
func (p *Planner) canRest(now time.Time, u *Upstream) bool {
	plan := u.RegionPlan.Load()
	switch {
	case u.Check != nil, u.OnDemand != nil, u.Trial != "":
		return false
	case now.Sub(u.Shared.activity.usedAt) < restAfter, !u.Shared.Traffic.isIdle():
		return false
	case u.Shared.Pending.Load() > 0, u.Shared.Mirrored.Load() > 0, u.Shared.WaitingRoom.Watch(now, false):
		return false
	case plan.revision != p.revision(), !plan.isSettled(), u.isQuestioned(p.Mesh.Load()):
		return false
	}
	isUnsettled := func(e *endpoint.Endpoint) bool { return !e.IsSettled() }
	gateways := slices.Concat(u.allGateways(), p.formerGateways(now, u))
	return !slices.ContainsFunc(u.Endpoints, isUnsettled) && !slices.ContainsFunc(gateways, isUnsettled)
}

// isSettled reports whether the passing of time alone would not change p.
func (p *RegionPlan) isSettled() bool {
	isJudged := func(r PlannedRegion) bool { return r.Judgement.Fault != failover.NoFault || r.Judgement.Withheld > 0 }
	if !p.steady || p.limitsMoves {
		return false
	}
	return !slices.Contains(p.Split.Held, true) && !slices.ContainsFunc(p.Regions, isJudged)
}
