package members

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/node/routes/drift"
)

// memberList is a mesh as Serf reports it.
type memberList []gossip.Member

func (l memberList) Members() []gossip.Member { return l }

func (l memberList) Revision() uint64 { return 0 }

// Peers returns those that left a moment ago, with the live ones.
func (l memberList) Peers() (all []gossip.Peer) {
	for _, m := range l {
		if !strings.HasPrefix(m.Name, "gone") {
			all = append(all, gossip.Peer{Name: m.Name})
		}
	}
	return all
}

// testMembers returns the members as node b sees them. Those with a report have sent it.
func testMembers(t *testing.T, reports map[string]roster.Report, list ...gossip.Member) *List {
	t.Helper()
	m := New(Config{Mesh: memberList(list), Self: datadir.Identity{ID: "id-b", Incarnation: 1}})
	for name, report := range maps.All(reports) {
		report.Name = name
		if name == "b" {
			m.Roster.SetSelf(report)
			continue
		}
		other := roster.New("id-"+name, 1)
		other.SetSelf(report)
		data, err := other.Delta(nil)
		if err == nil {
			err = m.Roster.Merge(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func member(name, status string) gossip.Member {
	return gossip.Member{Name: name, Status: status, Node: true, Self: name == "b"}
}

func TestWhichNodeAppliesItsRouteFile(t *testing.T) {
	t.Parallel()
	a, b, c := member("a", api.MemberAlive), member("b", api.MemberAlive), member("c", api.MemberAlive)
	file, none := roster.Report{Routes: roster.Routes{Brings: 1}}, roster.Report{}
	for name, tt := range map[string]struct {
		reports  map[string]roster.Report
		members  []gossip.Member
		mayApply bool
		expected string // part of what ExpectedTable says of a and c
	}{
		"only this node":               {nil, []gossip.Member{b}, true, "a has not reported"},
		"a has a file too":             {map[string]roster.Report{"a": file, "c": none}, []gossip.Member{a, b, c}, false, "a is about to apply"},
		"a has none":                   {map[string]roster.Report{"a": none, "c": none}, []gossip.Member{a, b, c}, true, ""},
		"a has not reported":           {map[string]roster.Report{"c": none}, []gossip.Member{a, b, c}, false, "a has not reported"},
		"a has failed":                 {map[string]roster.Report{"a": file, "c": none}, []gossip.Member{member("a", api.MemberFailed), b, c}, true, "a has not reported"},
		"c has a file, but comes last": {map[string]roster.Report{"a": none, "c": file}, []gossip.Member{a, b, c}, true, "c is about to apply"},
		"a is not a gateway":           {map[string]roster.Report{"c": none}, []gossip.Member{{Name: "a", Status: api.MemberAlive}, b, c}, true, "a has not reported"},
	} {
		m := testMembers(t, tt.reports, tt.members...)
		if got := m.MayApplyFile(); got != tt.mayApply {
			t.Errorf("%s: may apply: %v", name, got)
		}
		if got := m.ExpectedTable([]string{"a", "c"}); (got == "") != (tt.expected == "") || !strings.Contains(got, tt.expected) {
			t.Errorf("%s: got %q, want %q", name, got, tt.expected)
		}
	}
}

func TestOnlyALiveNodeIsFoundByName(t *testing.T) {
	t.Parallel()
	m := testMembers(t, map[string]roster.Report{"a": {Region: "eu"}, "c": {}}, member("a", api.MemberAlive), member("b", api.MemberAlive), member("c", api.MemberFailed))
	if a, err := m.LiveNode("a", "b"); err != nil || a.Report.Region != "eu" {
		t.Errorf("a: %+v, %v", a, err)
	}
	for name, status := range map[string]int{"b": http.StatusConflict, "c": http.StatusConflict, "d": http.StatusNotFound} {
		_, err := m.LiveNode(name, "b")
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != status {
			t.Errorf("%s: %v, want status %d", name, err, status)
		}
	}
}

func TestOnlyLiveNodesHaveLinks(t *testing.T) {
	t.Parallel()
	report := roster.Report{Region: "us", Listen: roster.Listen{Mesh: "10.0.0.1:8443"}}
	m := testMembers(t, map[string]roster.Report{"a": report, "c": report},
		gossip.Member{Name: "a", Status: api.MemberAlive, Addr: "10.0.0.1:7946"}, gossip.Member{Name: "c", Status: api.MemberFailed, Addr: "10.0.0.2:7946"})
	if nodes := m.LinkedNodes(); !slices.Equal(nodes, []regions.LinkedNode{{Name: "a", Region: "us", Link: "10.0.0.1:8443"}}) {
		t.Errorf("got %+v", nodes)
	}
}

func TestServedTablesLeaveOutNodesThatLeft(t *testing.T) {
	t.Parallel()
	report := roster.Report{Routes: roster.Routes{Version: 7, Held: 1, HeldReason: "held back: route/r", File: "/routes.yaml"}}
	stopped := roster.Report{Routes: roster.Routes{File: "/stopped.yaml"}}
	gone := roster.Report{Routes: roster.Routes{File: "/gone.yaml"}}
	m := testMembers(t, map[string]roster.Report{"a": report, "c": report, "d": stopped, "gone": gone},
		member("a", api.MemberAlive), member("b", api.MemberAlive), member("c", api.MemberFailed), member("d", api.MemberLeft), member("gone", api.MemberLeft))
	tables := m.ServedTables()
	if len(tables) != 2 || tables[0] != (drift.ServedTable{Name: "a", Alive: true, Version: 7, Unserved: 1, Problem: "held back: route/r"}) || tables[1].Alive {
		t.Errorf("got %+v", tables)
	}
	for file, watched := range map[string]bool{"/routes.yaml": true, "/stopped.yaml": true, "/gone.yaml": false, "/other.yaml": false} {
		if m.WatchedElsewhere(file) != watched {
			t.Errorf("%s: want %v", file, watched)
		}
	}
	if files := m.WatchedFiles(); len(files) != 1 || files["/routes.yaml"] != "a" {
		t.Errorf("got %v", files)
	}
}

func TestThreeNodesOfEachRegionMeasureThePeersOfALargeMesh(t *testing.T) {
	for size, want := range map[int]int{64: 64, 100: 12} {
		all := make([]gossip.Member, size)
		for i := range all {
			all[i] = gossip.Member{Name: fmt.Sprint("n", i), Region: fmt.Sprint("r", i%4), Status: api.MemberAlive, Node: true}
		}
		measuring := 0
		for i := range all {
			all[i].Self = true
			if new(List).MeasuresPeers(all) {
				measuring++
			}
			all[i].Self = false
		}
		if measuring != want {
			t.Errorf("%d of %d nodes measure, want %d", measuring, size, want)
		}
	}
}

// The mesh still has the report of the node that had this name before its disk was emptied.
func TestANodeDoesNotShareLimitsWithItsPredecessor(t *testing.T) {
	self := gossip.Member{Name: "a", Node: true, Self: true, Status: api.MemberAlive}
	m := testMembers(t, map[string]roster.Report{"a": {}}, self)
	if got := m.Snapshot().ForLimits(); len(got) != 0 {
		t.Errorf("the limiter knows %+v before the node has made its own report", got)
	}
}

func TestWhereAPeersListenerIsReached(t *testing.T) {
	for _, tt := range []struct{ listen, gossip, want string }{
		{"127.0.0.1:7443", "127.0.0.1:7946", "127.0.0.1:7443"},
		{"[::]:7443", "10.0.0.7:7946", "10.0.0.7:7443"},
		{"0.0.0.0:7443", "[fd00::1]:7946", "[fd00::1]:7443"},
		{"", "10.0.0.7:7946", ""},
		{"0.0.0.0:7443", "nonsense", ""},
		{"127.0.0.1:7443", "10.0.0.7:7946", ""},
	} {
		if got := ListenerAddr(tt.listen, tt.gossip); got != tt.want {
			t.Errorf("reachable(%q, %q) = %q, want %q", tt.listen, tt.gossip, got, tt.want)
		}
	}
}
