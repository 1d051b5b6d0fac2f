package meshhealth

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
)

// crowd returns the exchange of the first of many nodes, each of which reports its load for all upstreams, and a peer.
func crowd(tb testing.TB, nodes, upstreams int) (*Exchange, *health.State) {
	tb.Helper()
	reports, state := roster.New("self", 1), health.New("self", 1, "r0")
	var list memberList
	var peer *health.State
	for i := range nodes {
		id, name, region := fmt.Sprintf("%032x", i+1), fmt.Sprintf("n%05d", i), fmt.Sprintf("r%d", i%6)
		own := roster.New(id, 1)
		own.SetSelf(roster.Report{Name: name, Region: region, Weight: 100, Capability: roster.CurrentCapability, Phase: roster.Serving, Listen: roster.Listen{Mesh: "10.0.0.1:7443"}})
		merge(tb, reports, own)
		loads := make([]failover.Load, upstreams)
		for u := range loads {
			loads[u] = failover.Load{Upstream: fmt.Sprintf("service-%d", u), Headroom: 1000, Demand: 50}
		}
		peer = health.New(id, 1, region)
		peer.SetLoads(loads)
		merge(tb, state, peer)
		list = append(list, gossip.Member{Name: name, Region: region, Addr: "10.0.0.1:7946", Status: api.MemberAlive, Node: true, Self: i == 0, RTT: time.Millisecond})
	}
	self, _ := reports.ByName("n00000")
	all := members.New(members.Config{Mesh: list})
	all.Roster = reports
	return &Exchange{
		Health: state, Members: all,
		Self: func() roster.Report { return self }, Trials: func() map[string]string { return nil },
	}, peer
}

func merge(tb testing.TB, to, from gossip.State) {
	tb.Helper()
	data, err := from.Delta(nil)
	if err == nil {
		err = to.Merge(data)
	}
	if err != nil {
		tb.Fatal(err)
	}
}

func TestTheViewOfTheMeshIsMadeOnlyAfterAChange(t *testing.T) {
	x, peer := crowd(t, 12, 2)
	now := time.Now()
	if !x.updateMesh(now) || x.updateMesh(now) {
		t.Fatal("want a view at first, and no other")
	}
	if allocations := testing.AllocsPerRun(100, func() { x.updateMesh(now) }); allocations > 0 {
		t.Errorf("%v allocations while nothing changes, want none", allocations)
	}
	peer.SetVerdicts([]failover.Verdict{{Upstream: "service-1", URL: "http://a", Open: true}})
	merge(t, x.Health, peer)
	if words := x.known.Words; !x.updateMesh(now) || x.known.Words == words {
		t.Error("no new view after a peer's breaker has opened")
	}
	peer.SetLoads([]failover.Load{{Upstream: "service-1", Demand: 9000}})
	merge(t, x.Health, peer)
	if !x.updateMesh(now) {
		t.Error("no new view after a peer's load has changed")
	}
	node := x.Self()
	node.Phase = roster.Draining
	x.Members.Roster.SetSelf(node)
	if !x.updateMesh(now) {
		t.Error("no new view after a node has changed its phase")
	}
	if !x.updateMesh(now.Add(rttInterval)) {
		t.Error("no new view with the round-trip times of today")
	}
}

// BenchmarkViewOfTheMesh is to stay below 5 ms for 1,000 nodes, and must not grow with the number of upstreams.
func BenchmarkViewOfTheMesh(b *testing.B) {
	for _, upstreams := range []int{20, 200} {
		b.Run(fmt.Sprintf("nodes=1000/upstreams=%d", upstreams), func(b *testing.B) {
			x, _ := crowd(b, 1000, upstreams)
			b.ReportAllocs()
			began := machine.CPUTime()
			for b.Loop() {
				x.knownAt = time.Time{}
				x.updateMesh(time.Now())
			}
			b.ReportMetric(float64((machine.CPUTime()-began).Nanoseconds())/float64(b.N), "cpu-ns/op")
		})
	}
}
