package live

import (
	"context"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/dataplane/upstream/linkmonitor"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// regionGateways are the remote gateways of one region: its nodes, which forward requests of
// this node to an upstream there. To the balancer each is an endpoint. It has breaker,
// latency and slots for this upstream alone, so that one slow upstream does not affect the others.
// All upstreams share the connections (see endpoint.Link), and know whether the gateway can be reached
// at all (see package linkmonitor).
//
// The fields are guarded by UpstreamState.regionMu. Balancer and map are replaced, never
// modified.
type regionGateways struct {
	planner    *Planner
	region     string
	names      []string
	weights    []int
	balancer   *failover.Balancer
	endpointOf map[*failover.Endpoint]*endpoint.Endpoint
	former     []*endpoint.Endpoint // gateways that were replaced while requests were waiting for them

	configuredFor linkConfiguration

	backups []string // gateways that get a request only if no other gateway can take it

	access       failover.Access // whether the remote gateways can be reached
	freeCapacity float64         // requests/s

	healthOf          *Upstream // the upstream that health is about
	evaluation        endpoint.Evaluation
	health, unchecked float64 // see failover.Region
	failsChecks       bool    // the region's nodes report that no endpoint passes its health check
	needsBackup       bool    // the upstream has a backup, and no other endpoint of the region is in service

	// isEstablished is set once an endpoint has passed a health check, or no first verdict is expected any more.
	isEstablished bool
}

// linkConfiguration identifies what the settings of the gateways were derived from.
type linkConfiguration struct {
	upstream *Upstream
	words    uint64 // see Mesh.Words
}

// update brings g up to date with the mesh.
func (g *regionGateways) update(now time.Time, u *Upstream, mesh *Mesh) {
	var names []string
	var offers []failover.Gateway
	if g.planner.link != nil {
		only := g.planner.addresses.onlyNodes(u.CompiledUpstream, g.region)
		mayServe := func(node string) bool {
			hasTable := u.Trial == "" || mesh.Trials[node] == u.Trial
			return mesh.Links[node] != "" && hasTable && (only == nil || slices.Contains(only, node))
		}
		names, offers = mesh.viewFor(u).UsableGateways(u.Name, g.region, u.idleCapacity(g.region), mayServe)
	}
	var returning []string
	for i, name := range names {
		switch g.planner.links.State(now, linkmonitor.Gateway{Name: name, Address: mesh.Links[name]}) {
		case linkmonitor.Unreachable:
			offers[i].Ready = false // so that a reachable gateway is used even if it is draining
		case linkmonitor.Returning:
			returning = append(returning, name)
		case linkmonitor.Reachable:
		}
	}
	weights := failover.GatewayWeights(offers)
	var backups []string
	hasAffinity := u.Sticky != nil || u.Balance == routetable.ConsistentHash
	if hasAffinity && canSpare(returning, names, weights) {
		backups = returning // they could move sessions and hash keys away from healthy endpoints
	}
	isUnchanged := slices.Equal(g.names, names) && slices.Equal(g.weights, weights) && slices.Equal(g.backups, backups)
	if g.balancer == nil || !isUnchanged || g.outdated(mesh, u) {
		g.backups = backups
		g.replace(u, mesh, names, weights)
	}
	wanted := linkConfiguration{u, mesh.Words}
	for _, e := range g.endpointOf {
		if g.configuredFor != wanted {
			e.ConfigureGateway(u.CompiledUpstream, max(1, len(u.Endpoints)))
		}
		g.planner.applyReachability(now, e)
	}
	g.configuredFor = wanted
	g.access = failover.AccessOf(offers)
	g.freeCapacity = 0
	for _, offer := range offers {
		g.freeCapacity += offer.Room
	}
	if health, _ := g.balancer.Health(); health == 0 {
		g.access = failover.NoAccess // no remote gateway responds, so nothing else matters
		return
	}
	g.updateHealth(now, u, mesh)
}

// canSpare reports whether the gateways that are not returning have at least a third of the weight.
func canSpare(returning, names []string, weights []int) bool {
	var total, settled int
	for i, name := range names {
		total += weights[i]
		if !slices.Contains(returning, name) {
			settled += weights[i]
		}
	}
	return 3*settled >= total
}

// updateHealth derives the health of the region's endpoints from what its nodes report.
func (g *regionGateways) updateHealth(now time.Time, u *Upstream, mesh *Mesh) {
	if !g.evaluation.IsDue(now, mesh.Words, failover.CheckUnknown) && g.healthOf == u {
		return
	}
	weights := map[int][]int{} // by priority level
	decisions := map[int][]failover.Decision{}
	var undrained []failover.Decision // a drained endpoint is not checked
	for _, e := range u.Endpoints {
		if !hasAddressIn(e, g.region) {
			continue
		}
		reports := mesh.viewFor(u).
			ReportsOn(now, u.Name, e.Configured.URL, g.region, endpoint.CheckInterval(u.CompiledUpstream))
		if reports.AnyCheck(failover.CheckUp) || !u.expectsFirstCheck(now, e) {
			g.isEstablished = true
		}
		level := priorityLevel(&e.Configured)
		weights[level] = append(weights[level], e.Configured.Weight)
		decision := reports.Decide(true)
		decisions[level] = append(decisions[level], decision)
		if !e.Configured.IsDrained() {
			undrained = append(undrained, decision)
		}
	}
	g.healthOf = u
	g.failsChecks = allFailChecks(undrained)
	g.health = 0
	g.unchecked = 0
	g.needsBackup = slices.ContainsFunc(u.Endpoints, func(e *endpoint.Endpoint) bool { return e.Configured.Backup > 0 })
	for level := range weights { // the healthiest level counts, as it does for the region's own nodes
		health, unchecked := failover.HealthOf(weights[level], decisions[level])
		g.health = max(g.health, health)
		g.unchecked = max(g.unchecked, unchecked)
		if health > 0 && level < priorityLevel(&routetable.Address{Backup: 1}) {
			g.needsBackup = false
		}
	}
}

// allFailChecks reports whether there are endpoints, and health checks have ruled out all of them.
func allFailChecks(decisions []failover.Decision) bool {
	passes := func(d failover.Decision) bool { return !d.Checks }
	return len(decisions) > 0 && !slices.ContainsFunc(decisions, passes)
}

// hasAddressIn reports whether e belongs to a region, and is more than the placeholder of an empty endpoint set.
func hasAddressIn(e *endpoint.Endpoint, region string) bool {
	return e.Configured.Region == region && !e.Configured.Set
}

// idleCapacity estimates what an idle remote gateway of a region can take, in requests/s. It
// is used until the first one has reported its capacity.
func (u *Upstream) idleCapacity(region string) float64 {
	slots := 0
	for _, e := range u.Endpoints {
		if e.Configured.Region == region && e.Configured.Weight > 0 {
			slots += u.MaxConnections
		}
	}
	return failover.Headroom(0, 0, slots, 0, slotTime(slots, 0, 0, 0))
}

// outdated reports whether the address or protocol of a remote gateway has changed.
func (g *regionGateways) outdated(mesh *Mesh, u *Upstream) bool {
	for _, e := range g.endpointOf {
		if !isCurrentGateway(e, mesh, u) {
			return true
		}
	}
	return false
}

// isCurrentGateway reports whether e has the remote gateway's current address and u's protocol.
func isCurrentGateway(e *endpoint.Endpoint, mesh *Mesh, u *Upstream) bool {
	return e.Configured.HostPort == mesh.Links[e.Gateway] && e.Fits(u.CompiledUpstream) && !e.HasRetiredLink()
}

// replace sets the remote gateways. Those that have not changed keep their state.
func (g *regionGateways) replace(u *Upstream, mesh *Mesh, names []string, weights []int) {
	before := map[string]*endpoint.Endpoint{}
	for _, e := range g.endpointOf {
		before[e.Gateway] = e
	}
	g.names = names
	g.weights = weights
	g.endpointOf = map[*failover.Endpoint]*endpoint.Endpoint{}
	g.configuredFor = linkConfiguration{}
	var candidates []failover.Candidate
	for i, name := range names {
		e := before[name]
		if e == nil || !isCurrentGateway(e, mesh, u) {
			e = g.planner.newGateway(u, name, mesh.Links[name], g.region)
		} else {
			delete(before, name)
		}
		g.endpointOf[e.State] = e
		candidate := failover.Candidate{Endpoint: e.State, Weight: weights[i]}
		if slices.Contains(g.backups, name) {
			candidate.Priority = 1
		}
		candidates = append(candidates, candidate)
	}
	for _, gone := range before {
		gone.Retire()
		if gone.State.HasWaiting() {
			g.former = append(g.former, gone)
		}
	}
	g.balancer = failover.NewBalancer(failover.LeastRequest, candidates)
}

// newGateway returns the node called name as a remote gateway to u. Its link listener is at
// hostPort.
func (p *Planner) newGateway(u *Upstream, name, hostPort, region string) *endpoint.Endpoint {
	g := linkmonitor.Gateway{Name: name, Address: hostPort}
	dial := func(protocol routetable.Protocol) upstream.Dialer {
		connect := func(ctx context.Context) (net.Conn, error) { return p.dialLink(ctx, g, protocol) }
		return func(ctx context.Context) (net.Conn, error) { return p.links.Connect(ctx, g, connect) }
	}
	e := p.node.NewGateway(u.CompiledUpstream, name, hostPort, region, u.Shared.Pending, dial)
	e.UseLink(p.pools.get(g, func() *endpoint.Link { return p.node.NewLink(dial) }))
	return e
}

// allGateways returns the known remote gateways to u, of all regions.
func (u *Upstream) allGateways() (endpoints []*endpoint.Endpoint) {
	u.Shared.regionMu.Lock()
	defer u.Shared.regionMu.Unlock()
	for _, g := range u.Shared.gateways {
		endpoints = slices.AppendSeq(slices.Grow(endpoints, len(g.endpointOf)), maps.Values(g.endpointOf))
	}
	return endpoints
}

// formerGateways returns the gateways that u no longer uses, but at which requests still wait. These requests too must
// stop waiting when the gateway becomes unreachable.
func (p *Planner) formerGateways(now time.Time, u *Upstream) (all []*endpoint.Endpoint) {
	u.Shared.regionMu.Lock()
	defer u.Shared.regionMu.Unlock()
	for _, g := range u.Shared.gateways {
		g.former = slices.DeleteFunc(g.former, func(e *endpoint.Endpoint) bool { return !e.State.HasWaiting() })
		all = append(all, g.former...)
	}
	for _, e := range all {
		p.applyReachability(now, e)
	}
	return all
}

// RetireGateways releases what u alone holds for its remote gateways. The shared connections stay.
func (u *Upstream) RetireGateways() {
	for _, e := range u.allGateways() {
		e.Retire()
	}
}
