package failover_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/failover"
)

// peer is a node that told what is given of upstream a.
func peer(id, region string, v failover.Verdict, l failover.Load) failover.Peer {
	v.Upstream, l.Upstream = "a", "a"
	return failover.Peer{
		ID: id, Region: region, Incarnation: 3, Weight: 100, Ready: true, Heard: start,
		Verdicts: failover.Verdicts{Incarnation: 3, Verdicts: []failover.Verdict{v}},
		Loads:    failover.Loads{Incarnation: 3, Loads: []failover.Load{l}},
	}
}

func TestViewHearsTheNodesOfTheRegion(t *testing.T) {
	open := failover.Verdict{URL: "u", Open: true, Reason: "reset"}
	dead := peer("d", "eu", open, failover.Load{})
	dead.Incarnation = 4
	v := failover.NewView(peer("c", "eu", failover.Verdict{}, failover.Load{}), []failover.Peer{
		peer("a", "eu", open, failover.Load{}), peer("x", "us", open, failover.Load{}), dead,
	})
	if d := v.ReportsOn(start, "a", "u", "eu", 0).Decide(false); d.Out() {
		t.Errorf("%+v by one of eu, one of us and one incarnation that is no more; want neither out", d)
	}
	if d := v.ReportsOn(start, "a", "u", "us", 0).Decide(false); !d.Peers {
		t.Errorf("%+v by the only node of us, want out", d)
	}
	if d := v.ReportsOn(start, "a", "other", "us", 0).Decide(false); d.Out() {
		t.Errorf("%+v of an endpoint nobody spoke of", d)
	}
	if h := v.ReportsOn(start, "a", "u", "ap", 0); len(h.Witnesses) != 3 || len(h.Checkers) != 3 {
		t.Errorf("%+v for a region without nodes, want those of eu", h)
	}
	for at, want := range map[time.Duration]int{2 * time.Second: 0, 4 * time.Second: 0, 5 * time.Second: 2} {
		silent := 0
		for _, w := range v.ReportsOn(start.Add(at), "a", "u", "eu", 2*time.Second).Witnesses {
			if w.Silent {
				silent++
			}
		}
		if silent != want {
			t.Errorf("%d silent after %v, want %d: the node itself never is", silent, at, want)
		}
	}
}

func TestViewAssignsTwoCheckersAndAThirdInDoubt(t *testing.T) {
	up, down := failover.Verdict{URL: "u", Check: failover.CheckUp}, failover.Verdict{URL: "u", Check: failover.CheckDown}
	order := failover.Checkers([]string{"a", "b", "c", "d"}, "a", "u")
	for _, tt := range []struct {
		name          string
		first, second failover.Verdict
		want          []string
	}{
		{"agreed", up, up, order[:2]},
		{"disagreed", up, down, order[:3]},
	} {
		var assigned []string
		for _, self := range []string{"a", "b", "c", "d"} {
			var peers []failover.Peer
			var me failover.Peer
			for _, id := range []string{"a", "b", "c", "d"} {
				said := map[string]failover.Verdict{order[0]: tt.first, order[1]: tt.second}[id]
				p := peer(id, "eu", said, failover.Load{})
				if id == self {
					me = p
				} else {
					peers = append(peers, p)
				}
			}
			if failover.NewView(me, peers).ReportsOn(start, "a", "u", "eu", time.Second).Assigned() {
				assigned = append(assigned, self)
			}
		}
		want := slices.Sorted(slices.Values(tt.want))
		if !slices.Equal(assigned, want) {
			t.Errorf("%s: %v check, want %v", tt.name, assigned, want)
		}
	}
}

func TestANodeHearsTheVerdictsOfOtherNodes(t *testing.T) {
	calm := failover.Load{Demand: 10}
	for _, tt := range []struct {
		own, other failover.Load
		want       bool
	}{
		{calm, calm, false},
		{calm, failover.Load{IsHurt: true}, true},
		{failover.Load{IsHurt: true}, calm, false},
	} {
		self, other := peer("x", "us", failover.Verdict{}, tt.own), peer("y", "us", failover.Verdict{}, tt.other)
		if got := failover.NewView(self, []failover.Peer{other}).Region("a", "us", false).IsHurt; got != tt.want {
			t.Errorf("%+v: us is hurt: %t", tt, got)
		}
	}
	if !failover.WorthSending([]failover.Load{{}}, []failover.Load{{IsHurt: true}}) {
		t.Error("a new verdict is not worth sending")
	}
}

func TestANodeKnowsWhereOtherNodesMoveRequests(t *testing.T) {
	sender := peer("y", "eu", failover.Verdict{}, failover.Load{MovesTo: failover.BitsOf("us")})
	v := failover.NewView(peer("x", "us", failover.Verdict{}, failover.Load{}), []failover.Peer{sender})
	for region, want := range map[string]bool{"us": true, "eu": false, "ap": false} {
		if got := v.Region("a", region, true).HasGuests; got != want {
			t.Errorf("%s gets moved requests: %t", region, got)
		}
	}
	if !v.HasMoves("a") || v.HasMoves("b") {
		t.Errorf("a has moves: %t, b has moves: %t", v.HasMoves("a"), v.HasMoves("b"))
	}
}

func TestViewAddsUpWhatNodesTell(t *testing.T) {
	load := failover.Load{Headroom: 100, Foreign: 10, Demand: 7, Wanted: 5}
	stale := peer("s", "us", failover.Verdict{}, load)
	stale.Loads.Incarnation = 2
	tired := peer("t", "ap", failover.Verdict{}, load)
	tired.Ready = false
	v := failover.NewView(peer("c", "eu", failover.Verdict{}, load), []failover.Peer{
		peer("b", "eu", failover.Verdict{}, load), peer("x", "us", failover.Verdict{}, load), stale, tired,
	})
	if got, want := v.Demand("a", 50), (failover.Demand{Own: 50, Siblings: 7}); got != want {
		t.Errorf("demand %+v, want %+v", got, want)
	}
	for _, tt := range []struct {
		region string
		direct bool
		want   failover.Region
	}{
		{"eu", false, failover.Region{Name: "eu", Access: failover.FullAccess, Room: 1e12, Wanted: 10}},
		{"us", false, failover.Region{Name: "us", Wanted: 5}},
		{"ap", false, failover.Region{Name: "ap", Wanted: 5}},
		{"sa", true, failover.Region{Name: "sa", Access: failover.FullAccess, Room: 1e12, Wanted: 10}},
	} {
		if got := v.Region("a", tt.region, tt.direct); got != tt.want {
			t.Errorf("%+v, want %+v", got, tt.want)
		}
	}
	all := func(string) bool { return true }
	if peers, gateways := v.UsableGateways("a", "us", 9, all); len(peers) != 2 || gateways[0].Room != 110 || gateways[1].Room != 0 {
		t.Errorf("gateways %+v", gateways)
	}
	if _, gateways := v.UsableGateways("a", "ap", 9, all); len(gateways) != 1 || gateways[0].Ready {
		t.Errorf("gateways %+v, want one that is not ready", gateways)
	}
	if _, gateways := v.UsableGateways("new", "us", 9, all); gateways[0].Room != 9 || gateways[1].Room != 9 {
		t.Errorf("gateways to a new upstream %+v, want the room that is assumed", gateways)
	}
}

func TestWhatHasMovedIsToldAgain(t *testing.T) {
	told := []failover.Load{{Upstream: "u", Headroom: 1000, Demand: 500}}
	for _, tt := range []struct {
		name string
		now  []failover.Load
		want bool
	}{
		{"the same", told, false},
		{"noise", []failover.Load{{Upstream: "u", Headroom: 1200, Demand: 450}}, false},
		{"less room", []failover.Load{{Upstream: "u", Headroom: 700, Demand: 500}}, true},
		{"more demand", []failover.Load{{Upstream: "u", Headroom: 1000, Demand: 700}}, true},
		{"another upstream", []failover.Load{{Upstream: "v", Headroom: 1000, Demand: 500}}, true},
		{"none", nil, true},
		{"a little for others", []failover.Load{{Upstream: "u", Headroom: 1000, Demand: 500, Foreign: 3}}, true},
		{"a little wanted of others", []failover.Load{{Upstream: "u", Headroom: 1000, Demand: 500, Wanted: 3}}, true},
		{"next to nothing of others", []failover.Load{{Upstream: "u", Headroom: 1000, Demand: 500, Wanted: 0.1}}, false},
	} {
		if got := failover.WorthSending(told, tt.now); got != tt.want {
			t.Errorf("%s: moved is %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestASmallServiceTellsWhenItBecomesFullAndWhenItRecovers(t *testing.T) {
	full := []failover.Load{{Upstream: "u", Demand: 20}}
	free := []failover.Load{{Upstream: "u", Demand: 20, Headroom: 8}}
	if !failover.WorthSending(free, full) || !failover.WorthSending(full, free) {
		t.Error("a change of the headroom between 0 and 8 requests/s is not sent in both directions")
	}
}

func TestViewTellsTheAddressesOfANameApart(t *testing.T) {
	told := func(id string, verdicts ...failover.Verdict) failover.Peer {
		p := peer(id, "eu", failover.Verdict{}, failover.Load{})
		p.Verdicts.Verdicts = nil
		for _, v := range verdicts {
			v.Upstream, v.URL = "a", "u"
			p.Verdicts.Verdicts = append(p.Verdicts.Verdicts, v)
		}
		return p
	}
	v := failover.NewView(told("self"), []failover.Peer{
		told("first", failover.Verdict{Address: "10.0.0.1", Open: true}, failover.Verdict{Address: failover.AllAddresses}),
		told("second", failover.Verdict{Address: "10.0.0.1", Open: true}), // the only one that it knows
		told("older", failover.Verdict{Open: true}),                       // knows nothing of addresses
	})
	for address, want := range map[string]int{"10.0.0.1": 3, "10.0.0.2": 1, "": 2} {
		open := 0
		for _, w := range v.ReportsOnAddress(start, "a", "u", address, "eu", 0).Witnesses {
			if w.Open {
				open++
			}
		}
		if open != want {
			t.Errorf("%d nodes have an open breaker for address %q, want %d", open, address, want)
		}
	}
}

func TestAViewDecidesAsIfItListedAllNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var peers []failover.Peer
		var all []failover.NodeReport
		var ids []string
		for i := range rapid.IntRange(1, 12).Draw(t, "nodes") {
			p := failover.Peer{ID: fmt.Sprint("n", i), Region: "eu", Ready: true, Heard: start}
			report := failover.NodeReport{ID: p.ID}
			if rapid.IntRange(0, 3).Draw(t, "reports") == 0 {
				report.Check, report.Open = failover.CheckVerdict(rapid.IntRange(0, 2).Draw(t, "check")), rapid.Bool().Draw(t, "open")
				p.Verdicts.Verdicts = []failover.Verdict{{Upstream: "a", URL: "u", Check: report.Check, Open: report.Open}}
			}
			peers, all, ids = append(peers, p), append(all, report), append(ids, p.ID)
		}
		neverAnswered, checkers := rapid.Bool().Draw(t, "never answered"), failover.Checkers(ids, "a", "u")
		for i, self := range peers {
			others := slices.Delete(slices.Clone(peers), i, i+1)
			got := failover.NewView(self, others).ReportsOn(start, "a", "u", "eu", time.Second).Decide(neverAnswered)
			if want := failover.Decide(self.ID, neverAnswered, all, checkers); got.Peers != want.Peers || got.Checks != want.Checks {
				t.Fatalf("%s decides %+v, want %+v by %+v", self.ID, got, want, all)
			}
		}
	})
}
