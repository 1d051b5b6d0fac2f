// Package meshhealth exchanges endpoint health and spare capacity between the data plane and the other nodes.
package meshhealth

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/regions"
)

const (
	healthInterval = 100 * time.Millisecond // how often the reports of other nodes are applied
	loadInterval   = time.Second            // how often this node sends its spare capacity and a heartbeat
	rttInterval    = 5 * time.Second        // how often round-trip times are read again, at most; they change all the time

	// PlanningDelay is how long the report of a node takes to affect the choice of regions. The health exchange and the
	// data plane each pass it on at their next tick.
	PlanningDelay = healthInterval + pause.Interval + 20*time.Millisecond
)

// Mesh is the part of gossip.Mesh that an Exchange uses.
type Mesh interface {
	members.Transport
	Ping(name string) (rtt time.Duration, answered bool)
}

// Exchange publishes the endpoint health and spare capacity of this node, and passes
// the reports of others to the data plane.
type Exchange struct {
	Health  *health.State
	Mesh    Mesh
	Plane   *dataplane.Server
	Members *members.List
	Reach   *reach.Monitor
	Self    func() roster.Report     // report of this node
	Trials  func() map[string]string // see dataplane.Mesh
	Revoked func() string            // names a node that must get no requests, because it is being revoked; may be nil

	known   *dataplane.Mesh // the last snapshot
	knownAt time.Time
	knownOf [4]uint64              // revisions of what it was made of
	shunned string                 // the result of Revoked that it was made of
	states  map[string]reach.State // the reachability that it was made of
	living  int                    // nodes, this one included

	distances  regions.Meter
	measuredOf uint64 // the revision of the member list that distances has

	requests uint64    // received until usedAt
	usedAt   time.Time // when a request was last seen

	collected, spare []failover.Verdict // see collectVerdicts

	reporting failover.Reporting
	loads     failover.LoadSender
	breakers  failover.OpenBreakers
}

// Run exchanges health until ctx ends.
func (x *Exchange) Run(ctx context.Context) {
	var meter sync.WaitGroup
	defer meter.Wait()
	meter.Go(func() { x.distances.Run(ctx, x.Self().Name, x.Mesh.Ping) })
	var reported time.Time
	var former members.FormerNodes
	cleaned := time.Now()
	loop.Every(ctx, healthInterval, func(now time.Time) {
		if now.Sub(cleaned) >= members.CleanInterval {
			cleaned = now
			former.Clean(x.Members, x.Health)
		}
		if states := x.Reach.States(now); !maps.Equal(states, x.states) {
			x.states = states
			x.known = nil
		}
		x.updateMeasuredPeers()
		if changed := x.updateMesh(now); changed {
			x.Plane.SetMesh(x.known)
		}
		due := now.Sub(reported) >= loadInterval
		if !due && x.isIdle(now) {
			return
		}
		mayDiffer := x.collectVerdicts()
		if (mayDiffer || due) && x.Health.SetVerdicts(x.verdicts(now)) {
			x.Mesh.Push(health.StateName)
		}
		if due {
			reported = now
			x.reportLoads(now)
		}
		x.sendHeartbeats(now)
	})
}

// updateMeasuredPeers passes the live nodes to the meter of round trips if they have changed.
func (x *Exchange) updateMeasuredPeers() {
	revision := x.Mesh.Revision()
	if revision == x.measuredOf {
		return
	}
	x.measuredOf = revision
	byRegion := map[string][]string{}
	for _, member := range x.Mesh.Members() {
		if member.Node && !member.Self && member.Status == api.MemberAlive {
			byRegion[member.Region] = append(byRegion[member.Region], member.Name)
		}
	}
	x.distances.SetPeers(byRegion)
}

// idleAfter is how long after the last request its mirrors and probes may still change the state of an endpoint.
const idleAfter = 10 * time.Second

// isIdle reports whether this node hardly learns anything about endpoints, since it neither has requests nor checks any.
// Then it is enough to look at all of them once a second; there may be thousands.
func (x *Exchange) isIdle(now time.Time) bool {
	if load := x.Plane.Load(); load.Inflight > 0 || load.Requests != x.requests {
		x.requests = load.Requests
		x.usedAt = now
	}
	return now.Sub(x.usedAt) >= idleAfter && !x.Plane.Checks()
}

// sendHeartbeats sends one to each node that checks the same endpoints and has to hear from this one now.
func (x *Exchange) sendHeartbeats(now time.Time) {
	for _, partner := range x.Health.Partners.Due(now, x.Plane.CheckPartners()) {
		x.Mesh.SendDatagram(partner, health.StateName, failover.AppendHeartbeat(nil, x.Self().Name))
	}
}

// offeredCapacity returns the requests that this node can take over from other regions. An isolated node offers them
// too, because it may be the last node that can serve them.
func (x *Exchange) offeredCapacity() []failover.Load {
	l := x.Self().Load
	return x.Plane.Loads(l.RequestsPerSecond, l.CPU)
}

// updateMesh makes a new snapshot of the live nodes if anything has changed, and returns whether it did.
func (x *Exchange) updateMesh(now time.Time) (changed bool) {
	// The revisions are read before the rest, so that no change is missed.
	revisions := x.Members.Revisions()
	of := [...]uint64{revisions[0], revisions[1], x.Health.Revision(), x.distances.Revision()}
	if x.Revoked != nil {
		if name := x.Revoked(); name != x.shunned {
			x.shunned = name
			x.known = nil
		}
	}
	isCurrent := x.known != nil &&
		of == x.knownOf &&
		now.Sub(x.knownAt) < max(rttInterval, members.RTTAge(x.living)) &&
		maps.Equal(x.known.Trials, x.Trials()) &&
		!x.hasRefutationTimeEnded(now)
	if isCurrent {
		return false
	}
	x.known = x.meshSnapshot(now)
	x.knownAt = now
	x.knownOf = of
	return true
}

// meshSnapshot returns what the data plane needs to know about the live nodes and the doubted gateways.
func (x *Exchange) meshSnapshot(now time.Time) *dataplane.Mesh {
	m := &dataplane.Mesh{RoundTrip: map[string]time.Duration{}, Links: map[string]string{}, Trials: x.Trials()}
	m.Doubted = map[string]time.Time{}
	own := x.failoverPeer(x.Self())
	m.Words = x.Health.VerdictChanges() // read before the reports, so that no change is missed
	all := x.Members.All()
	peers := make([]failover.Peer, 0, len(all))
	var unreached []string
	for _, info := range all {
		if info.Report.IsUnsupported() {
			continue // it would ignore the regions of tenants, and its requests would not be billed
		}
		if mayRefuteFailure(now, info, own.Region) {
			m.Doubted[info.Member.Name] = info.Member.Failed
			m.Words += xxhash.Sum64String(info.Member.Name)
		} else if !info.Alive() || info.Member.Self || info.Report.ID == "" {
			continue
		}
		report := info.Report
		rtt := info.Member.RTT
		peers = append(peers, x.failoverPeer(*report))
		if x.states[report.Name] != reach.Reachable {
			unreached = append(unreached, report.Name)
		}
		m.Words = m.Words*31 + xxhash.Sum64String(report.Name+"/"+report.Region) + uint64(report.Incarnation)
		if least, known := m.RoundTrip[report.Region]; rtt > 0 && (!known || rtt < least) {
			m.RoundTrip[report.Region] = rtt
		}
		if addr := members.ListenerAddr(report.Listen.Mesh, info.Member.Addr); addr != "" && report.Name != x.shunned {
			m.Links[report.Name] = addr
		}
	}
	m.Words += xxhash.Sum64String(strings.Join(unreached, "/"))
	// Serf's coordinates start at zero and take a minute to settle, so they are not comparable with measurements.
	if measured := x.distances.RoundTrips(); len(measured) > 0 {
		m.RoundTrip = measured
	}
	m.LostRegions = lostRegions(all)
	if len(m.Doubted) > 0 {
		m.ViewWithDoubted = failover.NewView(own, peers).WithHeartbeats(&x.Health.Partners).WithUnreached(unreached)
		peers = slices.DeleteFunc(peers, func(p failover.Peer) bool { return !m.Doubted[p.ID].IsZero() })
	}
	x.living = len(peers) + 1
	m.View = failover.NewView(own, peers).WithHeartbeats(&x.Health.Partners).WithUnreached(unreached)
	return m
}

// lostRegions returns the regions in which nodes have failed and no node is alive.
func lostRegions(all []members.Info) map[string]bool {
	lost := map[string]bool{}
	for _, info := range all {
		if info.Member.Node && info.Member.Status == api.MemberFailed {
			lost[info.Member.Region] = true
		}
	}
	for _, info := range all {
		if info.Member.Node && (info.Alive() || info.Member.Self) {
			delete(lost, info.Member.Region)
		}
	}
	return lost
}

// failoverPeer combines a node with its health report. The ID is its name, which is unique
// among live nodes and appears in messages.
func (x *Exchange) failoverPeer(report roster.Report) failover.Peer {
	health := x.Health.Of(report.ID)
	return failover.Peer{
		ID:          report.Name,
		Region:      report.Region,
		Incarnation: report.Incarnation,
		Weight:      report.Weight,
		Ready:       report.Phase == roster.Serving,
		Verdicts:    health.Verdicts,
		Loads:       health.Loads,
		Sum:         health.Sum,
	}
}
