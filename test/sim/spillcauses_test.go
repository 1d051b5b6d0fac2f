package sim

import (
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// A spillCause makes requests leave eu.
type spillCause struct {
	name   string
	edit   func(*routetable.Upstream) // may be nil
	strike func(*spillRun)
	repair func(*spillRun)

	noticed time.Duration // how long the nodes may need to notice the fault
	returns time.Duration // how long the traffic may need to return after the repair

	usesSet    bool // the endpoints are in an endpoint set
	losesNodes bool // eu has no nodes during the fault, so the clients are those of ap
	isPatient  bool // the clients of eu never seem to give up, as behind a load balancer that hides it
	hasQueue   bool // max_connections is low, so requests wait at the nodes
}

func spillCauses() []spillCause {
	const s = time.Second
	noCheck := func(u *routetable.Upstream) { u.HealthCheck = nil }
	shortTimeout := func(u *routetable.Upstream) {
		u.Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(10 * s))}
	}
	slowCheck := func(u *routetable.Upstream) { u.HealthCheck.Timeout = routetable.Duration(2 * s) }
	become := func(state serverState) func(*spillRun) {
		return func(r *spillRun) { r.set(regionEU, state) }
	}
	heal := become(serverHealthy)
	return []spillCause{
		{name: "errors", strike: become(serverErroring), repair: heal, noticed: 15 * s, returns: 90 * s},
		{name: "hang", edit: shortTimeout, strike: become(serverStuck), repair: heal, noticed: 25 * s, returns: 120 * s},
		{name: "checks", strike: become(serverFailing), repair: heal, noticed: 10 * s, returns: 90 * s},
		{name: "refused", edit: noCheck, strike: become(serverRefusing), repair: heal, noticed: 5 * s, returns: 120 * s},
		{name: "breakers", edit: noCheck, strike: become(serverUnavailable), repair: heal, noticed: 5 * s, returns: 240 * s},
		{name: "drain", strike: (*spillRun).drain, repair: (*spillRun).undrain, noticed: 5 * s, returns: 70 * s},
		{name: "nodes", losesNodes: true, strike: (*spillRun).loseEU, repair: (*spillRun).restoreEU, noticed: 10 * s, returns: 120 * s},
		{name: "emptied set", usesSet: true, strike: (*spillRun).removeSet, repair: (*spillRun).restoreSet, noticed: 5 * s, returns: 70 * s},
		{name: "new nodes", usesSet: true, strike: (*spillRun).replaceNodes, repair: (*spillRun).restoreSet, noticed: 10 * s, returns: 70 * s},
		{name: "freeze", isPatient: true, edit: slowCheck, strike: become(serverHung), repair: heal, noticed: 15 * s, returns: 90 * s},
		{
			name: "frozen queue", isPatient: true, hasQueue: true, edit: slowCheck, strike: become(serverHung), repair: heal,
			noticed: 15 * s, returns: 90 * s,
		},
	}
}

// machinesIn returns the machines of a region.
func (r *spillRun) machinesIn(region int) (all []*machine) {
	for _, m := range r.machines {
		if r.shape.nodes[m.index].region == region {
			all = append(all, m)
		}
	}
	return all
}

// operatorIn returns a client of a node in a region.
func (r *spillRun) operatorIn(region int) *api.Client {
	return r.adminClient(r.machinesIn(region)[0].index)
}

// expectDone fails the scenario if a call of the admin API has failed.
func (r *spillRun) expectDone(_ any, err error) {
	if err != nil {
		r.log.fail("the operator's call has failed: %v", err)
	}
}

func (r *spillRun) drain() {
	request := api.RegionDrainRequest{RegionScope: api.RegionScope{Region: "eu"}}
	r.expectDone(r.operatorIn(regionUS).DrainRegion(r.t.Context(), request))
}

func (r *spillRun) undrain() {
	r.expectDone(r.operatorIn(regionUS).UndrainRegion(r.t.Context(), api.RegionScope{Region: "eu"}))
}

func (r *spillRun) loseEU() {
	r.set(regionEU, serverRefusing)
	for _, m := range r.machinesIn(regionEU) {
		r.crash(m, true)
	}
}

func (r *spillRun) restoreEU() {
	r.set(regionEU, serverHealthy)
	for _, m := range r.machinesIn(regionEU) {
		r.start(m)
	}
}

// putSet puts a server into the endpoint set of its region.
func (r *spillRun) putSet(s *server) {
	request := api.EndpointSetRequest{Name: "shop", Addresses: []string{s.ip + ":80"}}
	r.expectDone(r.operatorIn(s.region).PutEndpointSet(r.t.Context(), request))
}

func (r *spillRun) removeSet() {
	r.expectDone(r.operatorIn(regionEU).RemoveEndpointSet(r.t.Context(), "shop"))
}

func (r *spillRun) restoreSet() { r.putSet(r.servers[0]) }

// replaceNodes removes the endpoints of eu, and then replaces its nodes with nodes that have never seen them.
func (r *spillRun) replaceNodes() {
	r.removeSet()
	time.Sleep(2 * time.Second)
	for _, m := range r.machinesIn(regionEU) {
		r.crash(m, false)
		r.startWithEmptyDisk(m)
	}
}
