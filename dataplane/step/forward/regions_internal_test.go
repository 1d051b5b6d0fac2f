package forward

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
)

// inThreeRegions returns a forwarder in eu and its table. The upstreams one and two are cells with the same endpoints,
// in eu, us and uk.
func inThreeRegions(t *testing.T) (*Forwarder, *live.Table) {
	t.Helper()
	return withFailoverOrder(t, "us", "uk")
}

// withFailoverOrder is inThreeRegions with a list for failover.regions. Without one, the round-trip times decide.
func withFailoverOrder(t *testing.T, order ...string) (*Forwarder, *live.Table) {
	t.Helper()
	return forwarderIn(t, "eu", order)
}

// forwarderIn is withFailoverOrder for a node in any region.
func forwarderIn(t *testing.T, region string, order []string) (*Forwarder, *live.Table) {
	t.Helper()
	spec := &routetable.Spec{Routes: []routetable.Route{{
		Name: "api", Plans: []string{"pro"}, Auth: []routetable.Auth{{APIKey: &routetable.APIKey{}}},
		CellUpstreams: map[string]string{"c1": "one", "c2": "two"},
	}}}
	for _, name := range []string{"one", "two"} {
		spec.Upstreams = append(spec.Upstreams, routetable.Upstream{
			Name: name, Failover: &routetable.Failover{Via: "direct", Regions: order},
			Endpoints: []routetable.Endpoint{
				{URL: "http://127.0.0.1:1", Region: "eu"}, {URL: "http://127.0.0.1:2", Region: "us"}, {URL: "http://127.0.0.1:3", Region: "uk"},
			},
		})
	}
	table, problems := routetable.Compile(spec)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	node := &endpoint.Node{
		Region: region, Dialer: &dial.Dialer{}, Conns: &upstream.Registry{}, Pauses: &pause.Detector{}, Spawn: func(func()) {}, Log: zerolog.Nop(),
	}
	node.Pauses.Start(time.Now())
	regions := live.NewPlanner(region+"-1", node, live.NewAddressBook(node, discovery.SystemLookup, nil, zerolog.Nop()), nil, zerolog.Nop())
	counters := metrics.New(region, prometheus.NewRegistry())
	builder := live.Builder{
		Region: region, Metrics: counters, Regions: regions, Traffic: telemetry.NewTraffic(), UnroutedTraffic: &telemetry.Series{},
	}
	return &Forwarder{Regions: regions, Endpoints: node, Metrics: counters, Pauses: node.Pauses}, builder.Build(table, nil, nil)
}

func requestWithin(u *live.Upstream, regions ...string) *exchange.Exchange {
	x := &exchange.Exchange{Scratch: &exchange.Scratch{}, Disconnect: &exchange.DisconnectWatcher{}}
	x.Disconnect.Reset()
	x.Route = u.ForwardedRule
	x.Target = &live.Target{Upstream: u, Latency: new(failover.TypicalLatency)}
	x.Regions = routetable.NewRegionSet(regions)
	return x
}

func TestAnAttemptRefusesAnEndpointOutsideTheRegionsWhateverHasPickedIt(t *testing.T) {
	fw, table := inThreeRegions(t)
	u := table.Upstreams[0]
	x := requestWithin(u, "eu", "uk")
	f := fw.attempt(x, &admission{endpoint: u.Endpoints[1]}, time.Now())
	if f.Code != problem.NoHealthyUpstream || x.Attempt.Endpoint != nil {
		t.Errorf("got the error %+v and the endpoint %v, want a refusal before any connection", f, x.Attempt.Endpoint)
	}
}

func TestAFullRegionDivertsARequestOnlyToItsOtherRegions(t *testing.T) {
	fw, table := inThreeRegions(t)
	u := table.Upstreams[0]
	plan := u.RegionPlan.Load()
	divert := func(regions ...string) string {
		if a := fw.divert(requestWithin(u, regions...), plan, &plan.Regions[0], time.Now()); a.endpoint != nil {
			return a.endpoint.Configured.Region
		}
		return "none"
	}
	if got := [...]string{divert(), divert("eu", "uk"), divert("eu")}; got != [...]string{"us", "uk", "none"} {
		t.Errorf("got the regions %v, want us, uk and none", got)
	}
}

func TestOnlyAFailoverMakesARestrictedRequestAMovedRequest(t *testing.T) {
	fw, table := inThreeRegions(t)
	u := table.Upstreams[0]
	needsSlot := func(regions ...string) bool {
		a := fw.admit(requestWithin(u, regions...), u.Endpoints[2], time.Now())
		return a.slot.IsMoved()
	}
	if needsSlot("uk") {
		t.Error("a request needs a slot in the first region that it may use")
	}
	if !needsSlot("us", "uk") || !needsSlot("eu", "uk") {
		t.Error("a request that has failed over needs no slot")
	}
}

func TestAnAllowedRegionWithoutEndpointsMovesNoRequest(t *testing.T) {
	fw, table := forwarderIn(t, "ap", []string{"eu", "sa", "us", "uk"})
	u := table.Upstreams[0]
	needsSlot := func(regions ...string) bool {
		return fw.admit(requestWithin(u, regions...), u.Endpoints[2], time.Now()).slot.IsMoved()
	}
	if needsSlot("ap", "uk") {
		t.Error("a request needs a slot because the node's region has no endpoints")
	}
	if needsSlot("sa", "uk") {
		t.Error("a request needs a slot because an earlier region has no endpoints")
	}
	if !needsSlot("ap", "us", "uk") {
		t.Error("a request that has failed over needs no slot")
	}
}

func TestARestrictedRequestCountsAsMovedAfterAnOutageHasReorderedItsRegions(t *testing.T) {
	near := map[string]time.Duration{"us": 80 * time.Millisecond, "uk": 85 * time.Millisecond}
	for name, fail := range map[string]func(*live.Planner, *live.Mesh){
		"a drain": func(p *live.Planner, _ *live.Mesh) {
			p.AvoidRegions(func(region, _ string) bool { return region != "uk" })
		},
		"lost nodes": func(_ *live.Planner, mesh *live.Mesh) {
			mesh.RoundTrip = map[string]time.Duration{"uk": near["uk"]}
			mesh.LostRegions = map[string]bool{"us": true}
		},
	} {
		t.Run(name, func(t *testing.T) {
			fw, table := withFailoverOrder(t)
			u := table.Upstreams[0]
			now := time.Now()
			replan := func(mesh live.Mesh) {
				fw.Regions.Mesh.Store(&mesh)
				for range 3 {
					now = now.Add(time.Second)
					fw.Regions.UpdatePlan(now, u)
				}
			}
			needsSlot := func(e *endpoint.Endpoint, regions ...string) bool {
				return fw.admit(requestWithin(u, regions...), e, now).slot.IsMoved()
			}
			mesh := live.Mesh{View: fw.Regions.Mesh.Load().View, RoundTrip: near}
			replan(mesh)
			if needsSlot(u.Endpoints[1], "us", "uk") {
				t.Error("a request needs a slot in a healthy mesh")
			}
			fail(fw.Regions, &mesh)
			replan(mesh)
			if first := u.RegionPlan.Load().Regions[1].Region; first != "uk" {
				t.Fatalf("the first other region is %s, want uk", first)
			}
			if !needsSlot(u.Endpoints[2], "us", "uk") {
				t.Error("a request that has failed over needs no slot")
			}
			if needsSlot(u.Endpoints[2], "uk") {
				t.Error("a request needs a slot because of a region that it never uses")
			}
		})
	}
}

func TestNoOtherCellStandsInForTheUpstreamOfAForwardedRequest(t *testing.T) {
	_, table := inThreeRegions(t)
	header := &link.Header{Route: []byte("api"), Upstream: []byte("three"), Endpoints: table.Upstreams[0].Digest("eu")}
	if u := table.Linked(header); u != nil {
		t.Errorf("got the upstream %s, want none", u.Name)
	}
}
