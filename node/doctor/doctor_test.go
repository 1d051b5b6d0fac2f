package doctor_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/routes"
)

// now is when the tests look.
var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// well is a mesh of three nodes in two regions in which nothing is wrong.
func well() doctor.Survey {
	r := doctor.Survey{Node: "eu-1", Now: now}
	names := []string{"eu-1", "eu-2", "us-1"}
	for _, name := range names {
		f := doctor.Facts{
			Node: name, Region: name[:2], Build: "v1", Clock: now.Add(20 * time.Millisecond),
			Routes:    api.RoutesStatus{Version: 12, Digest: "0123456789abcdef"},
			Upstreams: []doctor.Upstream{{Name: "orders", Total: map[string]int{"eu": 2, "us": 1}}},
			Uses:      []doctor.Use{{What: doctor.CPU, Used: .3, Limit: 1}, {What: doctor.Requests, Used: 50}},
			Keys:      []string{"aaa", "bbb"},
			Certificates: []doctor.Certificate{
				{Use: "https", Names: "api.example.com", Fingerprint: "11", From: now.AddDate(0, -1, 0), Until: now.AddDate(0, 2, 0)},
				{Use: "mesh", Names: name, Fingerprint: name, From: now.AddDate(0, -1, 0), Until: now.AddDate(1, 0, 0)},
				{Use: "mesh_ca", Names: "mesh", Fingerprint: "ca", From: now.AddDate(0, -1, 0), Until: now.AddDate(9, 0, 0)},
			},
			Traffic: []doctor.Traffic{{Route: "orders", Age: time.Minute, Rate: 100, UsualRate: 95, Errors: .01, UsualErrors: .01}},
		}
		for _, other := range names {
			if other != name {
				f.Members = append(f.Members, doctor.Member{Name: other, Region: other[:2], Host: "10.0.0.9", Status: api.MemberAlive, Reached: true, Heard: 1})
			}
		}
		r.Answers = append(r.Answers, doctor.NodeReport{Facts: f, Asked: now, Answered: now.Add(50 * time.Millisecond)})
	}
	return r
}

// byACME is a certificate that is to be renewed after two thirds of its life.
func byACME(name string, from time.Time, life time.Duration) doctor.Certificate {
	return doctor.Certificate{Use: doctor.ByACME, Names: name, From: from, Until: from.Add(life), Renew: from.Add(life * 2 / 3)}
}

// member is how a sees b.
func member(r doctor.Survey, a, b string) *doctor.Member {
	for i := range r.Answers {
		if r.Answers[i].Node == a {
			m := r.Answers[i].Members
			return &m[slices.IndexFunc(m, func(m doctor.Member) bool { return m.Name == b })]
		}
	}
	panic("no " + a)
}

func TestTheCommandForPendingRoutesMendsThem(t *testing.T) {
	older := well()
	older.Answers[1].Routes.Pending = []api.Pending{{Kind: "setting", Name: "trial", Code: api.PendingHeldBack, Reason: "unknown kind of object"}}
	if found := diagnose(older).Checks[0].Findings; len(found) > 0 {
		t.Errorf("a setting that an older release does not know: %+v", found)
	}
	for _, test := range []struct {
		pending api.Pending
		next    string
	}{
		{api.Pending{Kind: "file", Name: "my routes.yaml", Code: api.PendingFileInvalid, Reason: "my routes.yaml:3:1: unknown key \"rutes\""}, "meshgw routes validate 'my routes.yaml' # on eu-2"},
		{api.Pending{Kind: "file", Name: "r.yaml", Code: api.PendingFileDiffers, Reason: "the mesh already had routes, and the file differs in: route a. `meshgw routes diff r.yaml` shows the difference"}, "meshgw routes diff r.yaml # on eu-2"},
		{api.Pending{Kind: "file", Name: "r.yaml", Code: api.PendingNotDeleted, Reason: "route/a: removed from the file but not deleted, because the file has no empty list"}, "meshgw routes diff r.yaml --prune # on eu-2"},
		{api.Pending{Kind: "file", Name: "r.yaml", Code: api.PendingAwaitsNodes, Reason: "the change waits until all nodes can serve it: a: tls.ca: no such file"}, "meshgw routes diff r.yaml # on eu-2"},
		{api.Pending{Kind: "file", Name: "r.yaml", Code: api.PendingOnTrial, Reason: "the change was tried and taken back: trial 3@a: more requests fail"}, "meshgw routes trial show"},
		{api.Pending{Kind: "route", Name: "a", Code: api.PendingNoListener, Reason: "no node has a listener htps"}, "meshgw routes get # save it, correct the listeners of the route, then: meshgw routes apply FILE"},
		{api.Pending{Kind: "route", Name: "a", Code: api.PendingHeldBack, Reason: "no upstream b"}, "meshgw routes history"},
		{api.Pending{Kind: "version", Name: "3@a", Code: api.PendingSetAside, Reason: "this node crashed"}, "meshgw routes history # revert it with meshgw routes rollback, or try it again on eu-2 with meshgw routes retry"},
	} {
		r := well()
		r.Answers[1].Routes.Pending = []api.Pending{test.pending}
		found := diagnose(r).Checks[0].Findings
		if len(found) != 1 || found[0].Next != test.next {
			t.Errorf("%+v: got %+v", test.pending, found)
		}
	}
}

func TestAWellMeshHasSevenLinesAndNoFinding(t *testing.T) {
	d := diagnose(well())
	var names []string
	for _, c := range d.Checks {
		names = append(names, c.Name)
		if !c.OK || len(c.Findings)+len(c.Notes) > 0 || c.Summary == "" {
			t.Errorf("%+v", c)
		}
	}
	if got := strings.Join(names, " "); got != "routes upstreams members load errors certificates traffic" || !d.OK || len(d.Nodes) != 3 {
		t.Errorf("got %s, %+v", got, d)
	}
}

func TestAMeshOfNobodyIsJudged(t *testing.T) {
	if d := diagnose(doctor.Survey{Node: "a", Now: now}); len(d.Checks) != 7 || d.Nodes == nil || d.Unanswered == nil {
		t.Errorf("%+v", d)
	}
}

func TestWhatIsWrongIsFoundOnItsLineAlone(t *testing.T) {
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	drift := func(lag api.DriftNode) func(*doctor.Survey) {
		return func(r *doctor.Survey) {
			r.Answers[1].Routes.Version, r.Answers[1].Routes.Digest = lag.RoutesVersion, lag.RoutesDigest
			for i := range r.Answers {
				seen := lag
				seen.Since = seen.Since.Add(time.Duration(i) * time.Second)
				r.Answers[i].Drift.Nodes = []api.DriftNode{seen}
			}
		}
	}
	endpoint := api.Endpoint{URL: "http://10.0.0.1", Region: "eu", State: "open", Since: ago(time.Minute), Reason: "connect_failure"}
	for name, test := range map[string]struct {
		harm  func(*doctor.Survey)
		check string
		want  []string // findings, each a part of one
		nodes string   // of the first
		next  string   // of the first
	}{
		"a table that was set aside": {
			func(r *doctor.Survey) {
				drift(api.DriftNode{Name: "eu-2", RoutesVersion: 11, RoutesDigest: "ff", VersionsBehind: 1, Code: api.DriftNotServed, Reason: "it crashed", Since: ago(time.Minute)})(r)
				r.Answers[1].Routes.Pending = []api.Pending{{Kind: "version", Name: "12@eu-1", Code: api.PendingSetAside, Reason: "it crashed"}}
			},
			"routes",
			[]string{"version 12@eu-1 is not served: it crashed"},
			"eu-2", "meshgw routes history # revert it with meshgw routes rollback, or try it again on eu-2 with meshgw routes retry",
		},
		"two versions behind": {
			drift(api.DriftNode{Name: "eu-2", RoutesVersion: 10, RoutesDigest: "ff", VersionsBehind: 2, Code: api.DriftNotReceived, Reason: "not received yet", Since: ago(time.Second)}),
			"routes",
			[]string{"eu-2 is on version 10 ff, 2 versions behind: not received yet"},
			"eu-2", "meshgw status --drift",
		},
		"one version behind for a minute": {
			drift(api.DriftNode{Name: "eu-2", RoutesVersion: 11, RoutesDigest: "ff", VersionsBehind: 1, Code: api.DriftNotReceived, Reason: "not received yet", Since: ago(time.Minute)}),
			"routes",
			[]string{"1 version behind"},
			"eu-2", "meshgw status --drift",
		},
		"an object that a node holds back": {
			func(r *doctor.Survey) {
				r.Answers[2].Routes.Pending = []api.Pending{{Kind: "route", Name: "new", Reason: "older binary"}}
				r.Answers[0].Drift.Nodes = []api.DriftNode{{Name: "us-1", RoutesVersion: 12, RoutesDigest: "0123456789abcdef", Reason: "held back: route/new", Since: ago(time.Hour)}}
			},
			"routes",
			[]string{"us-1 is on version 12 0123456789ab, 0 versions behind: held back: route/new", "route new is not served: older binary"},
			"us-1", "meshgw status --drift",
		},
		"an edit that lost": {
			func(r *doctor.Survey) { r.Answers[0].Routes.Conflicts, r.Answers[1].Routes.Conflicts = 2, 2 },
			"routes",
			[]string{"2 edits were overwritten by concurrent edits"},
			"eu-1 eu-2", "meshgw routes history",
		},
		"an open breaker": {
			func(r *doctor.Survey) {
				r.Answers[0].Upstreams[0].Bad = []api.Endpoint{endpoint}
				r.Answers[1].Upstreams[0].Bad = []api.Endpoint{endpoint}
			},
			"upstreams",
			[]string{"orders in eu: http://10.0.0.1 is unhealthy: its circuit breaker is open (connect_failure)"},
			"eu-1 eu-2", "curl -i --max-time 5 http://10.0.0.1 # on eu-1",
		},
		"a dead endpoint that two nodes check": {
			func(r *doctor.Survey) {
				for i, other := range []string{"eu-2", "eu-1"} {
					seen := endpoint
					seen.State, seen.Reason = "unhealthy", "health check fails at "+other+": connection refused"
					r.Answers[i].Upstreams[0].Bad = []api.Endpoint{seen}
				}
			},
			"upstreams",
			[]string{"orders in eu: http://10.0.0.1 is unhealthy: connection refused"},
			"eu-1 eu-2", "curl -i --max-time 5 http://10.0.0.1",
		},
		"a region without endpoints": {
			func(r *doctor.Survey) {
				second := endpoint
				second.URL, second.State, second.Reason = "http://10.0.0.2", "unhealthy", ""
				r.Answers[0].Upstreams[0].Bad, r.Answers[0].Upstreams[0].Refused = []api.Endpoint{endpoint, second}, .25
			},
			"upstreams",
			[]string{
				"25 % of the requests are rejected",
				"orders has no healthy endpoint in eu: http://10.0.0.1 is unhealthy: its circuit breaker is open (connect_failure), http://10.0.0.2 is unhealthy: its health check fails",
			},
			"eu-1", "meshgw status",
		},
		"a region whose endpoints fail for one reason": {
			func(r *doctor.Survey) {
				second := endpoint
				second.URL = "http://10.0.0.2"
				r.Answers[0].Upstreams[0].Bad = []api.Endpoint{endpoint, second}
			},
			"upstreams",
			[]string{"orders has no healthy endpoint in eu: each of http://10.0.0.1, http://10.0.0.2 is unhealthy: its circuit breaker is open (connect_failure)"},
			"eu-1", "meshgw status",
		},
		"an upstream without endpoints": {
			func(r *doctor.Survey) {
				for i := range r.Answers {
					u := &r.Answers[i].Upstreams[0]
					u.Total, u.Bad, u.Refused = map[string]int{"eu": 1}, []api.Endpoint{endpoint}, 1
				}
			},
			"upstreams",
			[]string{"orders has no healthy endpoint in eu: http://10.0.0.1 is unhealthy: its circuit breaker is open (connect_failure); 100 % of the requests are rejected"},
			"eu-1 eu-2 us-1", "curl -i --max-time 5 http://10.0.0.1 # on eu-1",
		},
		"a dead node": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:2]
				r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Status: api.MemberFailed, Reason: "not alive"}}
				for i := range r.Answers {
					*member(*r, r.Answers[i].Node, "us-1") = doctor.Member{Name: "us-1", Region: "us", Status: api.MemberFailed, Since: ago(time.Minute)}
				}
			},
			"members",
			[]string{"us-1 has failed or is unreachable: check its machine and the network to it"},
			"us-1", "meshgw remove us-1 # only if its machine is gone for good",
		},
		"a node that came back with another name": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:2]
				*member(*r, "eu-1", "us-1") = doctor.Member{Name: "us-1", Region: "us", Status: api.MemberFailed, Successor: "us-9"}
				*member(*r, "eu-2", "us-1") = doctor.Member{Name: "us-1", Region: "us", Status: api.MemberFailed, Successor: "us-9"}
			},
			"members",
			[]string{"us-1 has failed, and us-9 runs at its address: remove us-1 if it was renamed or replaced"},
			"us-1", "meshgw remove us-1 # only if",
		},
		"a node whose clock is wrong by years": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:2]
				r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Status: api.MemberAlive, Reason: "remote error: tls: expired certificate", Code: api.UnansweredCertificateExpired}}
			},
			"members",
			[]string{"us-1 is alive in gossip, but does not respond: remote error: tls: expired certificate (or a clock is wrong)"},
			"us-1", "meshgw status",
		},
		"a node that is stopped": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:2]
				r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Status: api.MemberAlive, Reason: "deadline exceeded", Code: api.UnansweredTimeout}}
				member(*r, "eu-1", "us-1").Reached, member(*r, "eu-2", "us-1").Reached = false, false
			},
			"members",
			[]string{"us-1 is alive in gossip, but does not respond: deadline exceeded"},
			"us-1", "meshgw status",
		},
		"a region out of sight": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[2:]
				for _, name := range []string{"eu-1", "eu-2"} {
					r.Silent = append(r.Silent, doctor.Unreachable{Name: name, Status: api.MemberFailed, Reason: "not alive"})
					member(*r, "us-1", name).Status = api.MemberFailed
				}
				r.Answers[0].Isolated = true
				r.Node = "us-1"
			},
			"members",
			[]string{"us-1 reaches less than half of the mesh", "all 2 nodes of region eu are unreachable"},
			"us-1", "meshgw status",
		},
		"a node that some see die": {
			func(r *doctor.Survey) { member(*r, "eu-1", "us-1").Status = api.MemberFailed },
			"members",
			[]string{"us-1 is alive according to eu-2, but failed according to eu-1: probably a network partition"},
			"us-1", "meshgw status",
		},
		"a node that tells others the address of a bridge": {
			func(r *doctor.Survey) {
				for _, a := range r.Answers[:2] {
					member(*r, a.Node, "us-1").Reached = false
				}
				member(*r, "eu-2", "us-1").Status = api.MemberFailed
				r.Answers[0].Strays = []doctor.Stray{{Name: "us-1", Address: "172.17.0.1:7946", From: "10.0.0.9"}}
				r.Answers = r.Answers[:2]
				r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Status: api.MemberAlive, Reason: "eu-1 answers at its address"}}
			},
			"members",
			[]string{"us-1 advertises the address 172.17.0.1:7946, where eu-1 cannot reach it; its packets come from 10.0.0.9: start it with --advertise 10.0.0.9:7946"},
			"us-1", "ss -lntu # on us-1",
		},
		"a node whose port is closed to others": {
			func(r *doctor.Survey) {
				for _, a := range r.Answers[:2] {
					member(*r, a.Node, "us-1").Reached = false
				}
				member(*r, "us-1", "eu-1").Reached = false
				r.Answers[0].Strays = []doctor.Stray{{Name: "us-1", Address: "10.0.0.9:7946", From: "10.0.0.9"}}
			},
			"members",
			[]string{"us-1 reaches eu-1, but cannot be reached from there at 10.0.0.9:7946: port 7946 is closed"},
			"us-1", "ip route get 10.0.0.9 # on eu-1",
		},
		"a node that accepts packets, but no connections": {
			func(r *doctor.Survey) {
				for i := range 2 {
					r.Answers[i].Strays = []doctor.Stray{{Name: "us-1", Address: "10.0.0.9:7946", From: "10.0.0.9"}}
				}
				r.Answers = r.Answers[:2]
				r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Status: api.MemberAlive, Reason: "dial tcp 10.0.0.9:7946: i/o timeout", Code: api.UnansweredTimeout}}
			},
			"members",
			[]string{"us-1 reaches eu-1, eu-2, but cannot be reached from there at 10.0.0.9:7946: port 7946 is closed"},
			"us-1", "ip route get 10.0.0.9 # on eu-1",
		},
		"a node to which no connection opens": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:2]
				r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Status: api.MemberAlive, Reason: "context deadline exceeded", Code: api.UnansweredTimeout}}
			},
			"members",
			[]string{"us-1 is alive in gossip, but does not respond: context deadline exceeded. UDP packets arrive, so TCP to the gossip port is probably blocked"},
			"us-1", "ss -lntu # on us-1",
		},
		"a node to which no connection opens, and one that is stopped": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:1]
				for _, name := range []string{"eu-2", "us-1"} {
					r.Silent = append(r.Silent, doctor.Unreachable{Name: name, Status: api.MemberAlive, Reason: "context deadline exceeded", Code: api.UnansweredTimeout})
				}
				member(*r, "eu-1", "us-1").Reached = false
			},
			"members",
			[]string{
				"eu-2 is alive in gossip, but does not respond: context deadline exceeded. UDP packets arrive, so TCP to the gossip port is probably blocked",
				"us-1 is alive in gossip, but does not respond: context deadline exceeded. No other node responds, so the network of eu-1 is probably the cause",
			},
			"eu-2", "ss -lntu # on eu-2",
		},
		"a node that loses all packets": {
			func(r *doctor.Survey) {
				for _, other := range []string{"eu-1", "eu-2"} {
					for _, m := range []*doctor.Member{member(*r, other, "us-1"), member(*r, "us-1", other)} {
						m.Reached, m.Heard = false, 100
					}
				}
			},
			"members",
			[]string{"UDP packets between us-1 and all other nodes do not arrive, though it responds over TCP"},
			"us-1", "ip route get 10.0.0.9 # on eu-1",
		},
		"a node that loses all packets, and has just restarted": {
			func(r *doctor.Survey) {
				for _, other := range []string{"eu-1", "eu-2"} {
					m := member(*r, other, "us-1")
					m.Reached, m.Heard = false, 100
				}
				r.Answers[2].Members = nil
			},
			"members",
			[]string{"UDP packets between us-1 and all other nodes do not arrive, though it responds over TCP"},
			"us-1", "ip route get 10.0.0.9 # on eu-1",
		},
		"a node without a network, asked itself": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:1]
				r.Answers[0].Strays = []doctor.Stray{{Name: "eu-2", Address: "10.0.0.9:7946", From: "fd00::9"}}
				for name, ip := range map[string]string{"eu-2": "10.0.0.2", "us-1": "10.0.0.3"} {
					member(*r, "eu-1", name).Reached = false
					r.Silent = append(r.Silent, doctor.Unreachable{Name: name, Status: api.MemberAlive, Reason: "dial tcp " + ip + ":7946: network is unreachable"})
				}
				slices.SortFunc(r.Silent, func(a, b doctor.Unreachable) int { return strings.Compare(a.Name, b.Name) })
			},
			"members",
			[]string{"eu-2, us-1 are alive in gossip, but do not respond: dial tcp 10.0.0.2:7946: network is unreachable. No other node responds, so the network of eu-1 is probably the cause"},
			"eu-2 us-1", "ip route get 10.0.0.9 # on eu-1",
		},
		"a link cut both ways": {
			func(r *doctor.Survey) {
				for _, m := range []*doctor.Member{member(*r, "eu-1", "us-1"), member(*r, "us-1", "eu-1")} {
					m.Reached, m.Heard = false, 100
				}
			},
			"members",
			[]string{"eu-1 and us-1 cannot reach each other by UDP"},
			"eu-1 us-1", "ip route get 10.0.0.9 # on eu-1",
		},
		"a link cut one way": {
			func(r *doctor.Survey) {
				for _, m := range []*doctor.Member{member(*r, "eu-1", "us-1"), member(*r, "us-1", "eu-1")} {
					m.Reached = false
				}
				member(*r, "us-1", "eu-1").Heard = 100
			},
			"members",
			[]string{"packets from eu-1 do not reach us-1, but packets from us-1 reach eu-1: the link works only one way"},
			"eu-1 us-1", "ip route get",
		},
		"a clock that is ahead": {
			func(r *doctor.Survey) { r.Answers[1].Clock = now.Add(3 * time.Second) },
			"members",
			[]string{"the clock of eu-2 is 3s ahead of that of eu-1"},
			"eu-2", "date -u # on eu-2",
		},
		"a clock that is behind": {
			func(r *doctor.Survey) { r.Answers[1].Clock = now.Add(-1500 * time.Millisecond) },
			"members",
			[]string{"the clock of eu-2 is 1.5s behind that of eu-1"},
			"eu-2", "date -u # on eu-2",
		},
		"a clock that is wrong where the doctor is asked": {
			func(r *doctor.Survey) {
				r.Answers[1].Clock, r.Answers[2].Clock = now.Add(time.Hour), now.Add(time.Hour)
			},
			"members",
			[]string{"the clock of eu-1 is 1h0m0s behind those of eu-2, us-1"},
			"eu-1", "date -u # on eu-1",
		},
		"limits that are near": {
			func(r *doctor.Survey) {
				r.Answers[0].Uses = []doctor.Use{
					{What: doctor.CPU, Used: .85, Limit: 1},
					{What: doctor.Memory, Used: 95 << 20, Limit: 100 << 20},
					{What: doctor.Heap, Used: 91, Limit: 100},
					{What: doctor.Descriptors, Used: 1000, Limit: 1024},
					{What: doctor.Connections, Used: 50_000, Limit: 50_000},
					{What: doctor.Requests, Used: 95, Limit: 100},
					{What: doctor.UpstreamPending, Of: "orders", Used: 600, Limit: 1024},
					{What: doctor.UpstreamBusy, Of: "http://10.0.0.1", Used: 512, Limit: 512},
				}
			},
			"load",
			[]string{
				"eu-1: 85 % of the CPU", "95 % of the cgroup's memory limit of 100 MiB", "91 % of the Go memory limit", "1000 of 1024 file descriptors",
				"50000 of 50000 client connections", "95 of 100 requests", "600 requests wait for a connection to orders, at most 1024 can wait", "all 512 connections to http://10.0.0.1",
			},
			"eu-1", "meshgw top",
		},
		"a timeout": {
			func(r *doctor.Survey) {
				r.Answers[0].Errors = []doctor.Failure{
					{Route: "orders", Upstream: "orders", Error: "upstream_timeout", Count: 2000, Last: ago(time.Minute), RequestID: "old"},
					{Error: "500", Count: 1, Last: ago(time.Second), RequestID: "other"},
				}
				r.Answers[2].Errors = []doctor.Failure{{Route: "orders", Upstream: "orders", Error: "upstream_timeout", Count: 3, Last: ago(10 * time.Second), RequestID: "new"}}
			},
			"errors",
			[]string{"2003 requests failed with upstream_timeout on route orders, upstream orders: 11 % of the requests; the last one 10s ago"},
			"eu-1 us-1", "meshgw trace new",
		},
		"a redirect behind a proxy that is not trusted": {
			func(r *doctor.Survey) {
				r.Answers[0].Errors = []doctor.Failure{{Route: "to-https", Error: "redirect_loop", Count: 5, Last: now, RequestID: "x"}}
			},
			"errors",
			[]string{"--trusted-proxies"},
			"eu-1", "meshgw trace x # shows the address of the proxy",
		},
		"an expired certificate": {
			func(r *doctor.Survey) { r.Answers[2].Certificates[1].Until = ago(time.Hour) },
			"certificates",
			[]string{"the mesh certificate for us-1 has expired, 2026-03-01 11:00:00"},
			"us-1", "meshgw cert node --help",
		},
		"an upstream whose certificates are not verified": {
			func(r *doctor.Survey) { r.Answers[0].Findings = routes.UnverifiedFindings([]string{"legacy"}) },
			"certificates",
			[]string{"upstream legacy accepts every certificate"},
			"eu-1", "meshgw routes get # set tls.ca to the CA that verifies the endpoints",
		},
		"a certificate to expire on all nodes": {
			func(r *doctor.Survey) {
				for i := range r.Answers {
					r.Answers[i].Certificates[0].Until = now.AddDate(0, 0, 3)
				}
			},
			"certificates",
			[]string{"the HTTPS certificate for api.example.com expires in 3 days, 2026-03-04"},
			"eu-1 eu-2 us-1", "meshgw reload",
		},
		"a certificate of a day that was not renewed": {
			func(r *doctor.Survey) {
				begun := now.Add(-18 * time.Hour)
				for i := range r.Answers {
					r.Answers[i].Certificates = append(r.Answers[i].Certificates, byACME("day.example", begun, 24*time.Hour))
				}
			},
			"certificates",
			[]string{"the ACME certificate for day.example expires in 6h0m0s, 2026-03-01 18:00:00; its renewal was due at 2026-03-01 10:00:00"},
			"eu-1 eu-2 us-1", "meshgw reload # requests it immediately",
		},
		"unlike certificates, CAs and keys": {
			func(r *doctor.Survey) {
				r.Answers[1].Certificates[0].Fingerprint, r.Answers[1].Certificates[2].Fingerprint = "22", "other"
				r.Answers[2].Keys = []string{"bbb", "aaa"}
			},
			"certificates",
			[]string{
				"the HTTPS certificate for api.example.com differs between nodes: eu-1, us-1 vs. eu-2",
				"the CA of the mesh differs between nodes: eu-1, us-1 vs. eu-2", "nodes encrypt gossip with different keys: eu-1, eu-2 vs. us-1",
			},
			"eu-2", "meshgw reload",
		},
		"a key that one lacks": {
			func(r *doctor.Survey) { r.Answers[2].Keys = []string{"aaa"} },
			"certificates",
			[]string{"nodes have different gossip keys: eu-1, eu-2 vs. us-1"},
			"us-1", "meshgw keys list",
		},
		"a key that has sealed much": {
			func(r *doctor.Survey) {
				for i := range r.Answers {
					r.Answers[i].Sealed = map[string]uint64{"aaa": 1 << 30, "bbb": 1 << 33}
				}
			},
			"certificates",
			[]string{"the gossip key aaa has encrypted 3221225472 packets, 75 % of the safe maximum"},
			"eu-1 eu-2 us-1", "meshgw keys rotate",
		},
		"certificates of an upstream to expire": {
			func(r *doctor.Survey) {
				soon := doctor.Certificate{Names: "orders.internal", From: now.AddDate(0, -1, 0), Until: now.AddDate(0, 0, 3)}
				theirs, ours := soon, soon
				theirs.Use, ours.Use = doctor.OfUpstream+"orders", doctor.ForUpstream+"orders"
				r.Answers[1].Certificates = append(r.Answers[1].Certificates, theirs, ours)
			},
			"certificates",
			[]string{
				"the certificate of upstream orders for orders.internal expires in 3 days, 2026-03-04",
				"the client certificate of upstream orders for orders.internal expires in 3 days, 2026-03-04",
			},
			"eu-2", "meshgw status --upstream",
		},
		"a jump of errors": {
			func(r *doctor.Survey) {
				r.Answers[1].Traffic[0].Errors = .5
				r.Answers[1].Errors = []doctor.Failure{{Route: "orders", Error: "500", Count: 200, Last: now, RequestID: "x"}}
			},
			"errors",
			[]string{"200 requests failed with 500 on route orders: 17 % of the requests"},
			"eu-2", "meshgw trace x",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := well()
			test.harm(&r)
			d := diagnose(r)
			if d.OK {
				t.Fatal("nothing is found")
			}
			for _, c := range d.Checks {
				if c.Name != test.check {
					if !c.OK {
						t.Errorf("%s has findings too: %+v", c.Name, c.Findings)
					}
					continue
				}
				var got []string
				for _, f := range c.Findings {
					got = append(got, f.What)
				}
				if len(got) != len(test.want) || !slices.EqualFunc(got, test.want, strings.Contains) {
					t.Fatalf("got  %q\nwant %q", got, test.want)
				}
				if first := c.Findings[0]; strings.Join(first.Nodes, " ") != test.nodes || !strings.HasPrefix(first.Next, test.next) {
					t.Errorf("nodes %v, next %q", first.Nodes, first.Next)
				}
			}
		})
	}
}

func TestWhatMendsItselfOrIsChanceIsNoFinding(t *testing.T) {
	for name, harm := range map[string]func(*doctor.Survey){
		"one version behind for a moment": func(r *doctor.Survey) {
			r.Answers[1].Routes = api.RoutesStatus{Version: 11, Digest: "ff"}
			r.Answers[0].Drift.Nodes = []api.DriftNode{{Name: "eu-2", RoutesVersion: 11, RoutesDigest: "ff", VersionsBehind: 1, Code: api.DriftNotReceived, Reason: "not received yet", Since: now.Add(-time.Second)}}
		},
		"one that nobody has heard of yet": func(r *doctor.Survey) { r.Answers[1].Routes = api.RoutesStatus{Version: 11, Digest: "ff"} },
		"drift that is over by now": func(r *doctor.Survey) {
			r.Answers[0].Drift.Nodes = []api.DriftNode{{Name: "eu-2", RoutesVersion: 2, RoutesDigest: "ff", VersionsBehind: 10, Code: api.DriftNotReceived, Reason: "not received yet"}}
		},
		"a slow answer with a clock that is right": func(r *doctor.Survey) {
			r.Answers[1].Clock, r.Answers[1].Answered = now.Add(1400*time.Millisecond), now.Add(2*time.Second)
		},
		"a few requests more than none": func(r *doctor.Survey) {
			r.Answers[0].Traffic = []doctor.Traffic{{Route: "quiet", Age: time.Minute, Rate: 2, UsualRate: .1}}
		},
		"the first requests to a route": func(r *doctor.Survey) {
			for i := range r.Answers {
				r.Answers[i].Traffic[0] = doctor.Traffic{Route: "orders", Age: 10 * time.Minute, Rate: 500}
			}
		},
		"a minute of requests after hours without": func(r *doctor.Survey) {
			for i := range r.Answers {
				r.Answers[i].Traffic[0] = doctor.Traffic{Route: "orders", Age: 2 * time.Hour, Busy: 54 * time.Second, Rate: 500, UsualRate: 90}
			}
		},
		"a past of less than a minute": func(r *doctor.Survey) {
			for i := range r.Answers {
				r.Answers[i].Traffic[0].Age, r.Answers[i].Traffic[0].Rate = 40*time.Second, 5000
			}
		},
		"a few seconds of requests, then none": func(r *doctor.Survey) {
			r.Answers[0].Traffic = []doctor.Traffic{{Route: "shop", Age: 16 * time.Second, Busy: 8 * time.Second, UsualRate: 10.5}}
		},
		"a burst of requests, a minute ago": func(r *doctor.Survey) {
			r.Answers[0].Traffic = []doctor.Traffic{{Route: "shop", Age: time.Hour, Busy: 10 * time.Second, UsualRate: 500}}
		},
		"a limit that there is none of": func(r *doctor.Survey) { r.Answers[0].Uses = []doctor.Use{{What: doctor.Memory, Used: 1 << 40}} },
		"endpoints with a certificate each": func(r *doctor.Survey) {
			for i, hash := range []string{"1", "2", "2"} {
				r.Answers[i].Certificates = append(r.Answers[i].Certificates, doctor.Certificate{
					Use: doctor.OfUpstream + "orders", Names: "orders.internal", Fingerprint: hash, From: now.AddDate(0, -1, 0), Until: now.AddDate(0, 3, 0),
				})
			}
		},
		"a worn key that seals nothing any more": func(r *doctor.Survey) {
			r.Answers[0].Sealed = map[string]uint64{"aaa": 12, "bbb": 1 << 40}
		},
		"certificates by ACME that are renewed in time": func(r *doctor.Survey) {
			for _, life := range []time.Duration{24 * time.Hour, 6 * 24 * time.Hour, 90 * 24 * time.Hour} {
				r.Answers[0].Certificates = append(r.Answers[0].Certificates, byACME(life.String()+".example", now.Add(-life*2/3), life))
			}
		},
		"a certificate of a day": func(r *doctor.Survey) {
			c := &r.Answers[0].Certificates[1]
			c.From, c.Until = now.Add(-6*time.Hour), now.Add(18*time.Hour)
		},
	} {
		r := well()
		harm(&r)
		for _, c := range diagnose(r).Checks {
			if !c.OK {
				t.Errorf("%s: %s finds %+v", name, c.Name, c.Findings)
			}
		}
	}
}

func TestAFullNodeIsFoundByWhatItToldBefore(t *testing.T) {
	r := well()
	r.Answers = r.Answers[:2]
	r.Silent = []doctor.Unreachable{{Name: "us-1", Status: api.MemberAlive, Reason: "reset", Descriptors: 1}}
	load := diagnose(r).Checks[3]
	if load.OK || !strings.Contains(load.Findings[0].What, "us-1: 100 % of its file descriptors") {
		t.Errorf("%+v", load)
	}
}

func TestANodeThatAnyOtherReachesIsNotAstray(t *testing.T) {
	r := well()
	r.Answers[0].Strays = []doctor.Stray{{Name: "us-1", Address: "10.0.0.9:7946", From: "10.0.0.9"}}
	if d := diagnose(r); !d.OK {
		t.Errorf("got %+v", d.Checks)
	}
}

func TestADeadUpstreamIsOneFinding(t *testing.T) {
	r := well()
	for i := range r.Answers {
		f := &r.Answers[i].Facts
		f.Upstreams = []doctor.Upstream{{
			Name: "orders", Total: map[string]int{"": 1}, Refused: 1, Bad: []api.Endpoint{{URL: "http://10.0.0.1", State: "unhealthy", Reason: "connection refused"}},
		}}
		f.Errors = []doctor.Failure{{Route: "orders", Upstream: "orders", Error: "no_healthy_upstream", Count: 50, Last: now, RequestID: "x"}}
		f.Traffic[0].Errors = 1
	}
	d, found := diagnose(r), 0
	for _, c := range d.Checks {
		found += len(c.Findings)
	}
	if found != 1 || !strings.HasPrefix(d.Checks[1].Findings[0].What, "orders has no healthy endpoint: http://10.0.0.1 is unhealthy: connection refused; 100 %") || len(d.Checks[4].Notes) != 1 {
		t.Errorf("%d findings: %+v", found, d.Checks)
	}
}

func TestAHealthCheckIsSuggestedOnce(t *testing.T) {
	r := well()
	for i := range r.Answers {
		r.Answers[i].Upstreams[0].Unchecked = true
	}
	d := diagnose(r)
	if notes := d.Checks[1].Notes; !d.OK || len(notes) != 1 || !strings.HasPrefix(notes[0].What, "orders has several endpoints and no health check") {
		t.Errorf("%+v", d.Checks[1])
	}
}

func TestNotesAreNoFindings(t *testing.T) {
	r := well()
	r.Answers[0].Upstreams[0].Alone, r.Answers[1].Build = "it has one endpoint", "v2"
	d := diagnose(r)
	if !d.OK || len(d.Checks[1].Notes) != 1 || len(d.Checks[2].Notes) != 2 {
		t.Errorf("%+v", d.Checks)
	}
}

func TestAFloodOfFindingsIsCut(t *testing.T) {
	r := well()
	for i := range 1000 {
		r.Answers[0].Errors = append(r.Answers[0].Errors, doctor.Failure{Route: fmt.Sprint(i), Upstream: fmt.Sprint(i), Error: "500", Count: 5, Last: now, RequestID: "x"})
	}
	found := diagnose(r).Checks[4].Findings
	if len(found) != 21 || found[20].What != "and 980 more" {
		t.Errorf("%d findings, the last %+v", len(found), found[len(found)-1])
	}
}

func TestATrialIsNotedWithNodesThatHaveNoPartInIt(t *testing.T) {
	r := well()
	r.Answers[1].Routes.Trial = &api.Trial{ID: "7@eu-1", Share: .05, Nodes: []api.TrialNode{{Node: "eu-1", Holds: true}, {Node: "us-1", Reason: "older release"}}}
	r.Answers[1].Errors = []doctor.Failure{{Route: "orders", Upstream: "orders", Error: "connect_failure", Count: 3, Last: now, RequestID: "x", OnTrial: true}}
	d := diagnose(r)
	var noted []string
	for _, f := range slices.Concat(d.Checks[0].Notes, d.Checks[4].Notes) {
		noted = append(noted, f.What)
	}
	want := []string{
		"trial 7@eu-1 is running: 5 % of the clients get a new table", "us-1 serves only the old table: older release",
		"3 requests failed with connect_failure on route orders, upstream orders, with the table on trial; the last one 0s ago",
	}
	if !d.OK || !slices.Equal(noted, want) {
		t.Errorf("OK %v, noted %q, want %q", d.OK, noted, want)
	}
}

func TestALagCountsFromItsEarliestReport(t *testing.T) {
	report := func(node string, since time.Time) doctor.NodeReport {
		lag := api.DriftNode{Name: "c", RoutesVersion: 1, VersionsBehind: 1, Code: api.DriftNotReceived, Reason: "not received yet", Since: since}
		return doctor.NodeReport{Facts: doctor.Facts{Node: node, Routes: api.RoutesStatus{Version: 2}, Drift: api.Drift{Nodes: []api.DriftNode{lag}}}}
	}
	earliest := now.Add(-time.Minute)
	for _, asked := range []string{"a", "b"} {
		d := diagnose(doctor.Survey{Node: asked, Now: now, Answers: []doctor.NodeReport{report("a", earliest), report("b", now)}})
		if got := d.Checks[0].Findings; len(got) != 1 || !got[0].Since.Equal(earliest) {
			t.Errorf("asked at %s: got %+v, want one finding since %v", asked, got, earliest)
		}
	}
}

func TestFailuresOfReusedConnectionsNameTheKey(t *testing.T) {
	r := well()
	r.Answers[1].Upstreams[0].ReuseFailsSince = r.Now.Add(-time.Minute)
	found := diagnose(r).Checks[1].Findings
	if len(found) != 1 || !strings.HasPrefix(found[0].What, "orders: ") || !strings.Contains(found[0].What, "keepalive.enabled") {
		t.Errorf("got %+v", found)
	}
}
