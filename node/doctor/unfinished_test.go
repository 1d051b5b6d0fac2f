package doctor_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/startup"
)

func TestWhatWasLeftHalfDoneIsFound(t *testing.T) {
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for name, test := range map[string]struct {
		harm        func(r *doctor.Survey)
		check, want string // none: nothing is found
		next        string
	}{
		"drained for a quarter of an hour": {
			func(r *doctor.Survey) {
				r.Answers[1].Findings = availability.Drain{Since: ago(15 * time.Minute), By: "ann"}.Findings("eu-2", now)
			},
			"members", "eu-2 has been drained by ann for 15m0s", "meshgw undrain eu-2",
		},
		"drained a moment ago": {
			func(r *doctor.Survey) {
				r.Answers[1].Findings = availability.Drain{Since: ago(time.Minute)}.Findings("eu-2", now)
			},
			"", "", "",
		},
		"a rotation that waits for a dead node": {
			func(r *doctor.Survey) {
				for i := range r.Answers {
					r.Answers[i].Unfinished.ManyKeys = ago(time.Minute)
				}
				member(*r, "eu-1", "us-1").Status = api.MemberFailed
				r.Answers = r.Answers[:2]
			},
			"certificates", "waits for us-1", "meshgw keys rotate",
		},
		"a rotation of yesterday": {
			func(r *doctor.Survey) { r.Answers[0].Unfinished.ManyKeys = ago(20 * time.Hour) },
			"certificates", "is not finished", "meshgw keys rotate",
		},
		"a rotation under way": {func(r *doctor.Survey) { r.Answers[0].Unfinished.ManyKeys = ago(time.Minute) }, "", "", ""},
		"files whose gossip key is missing": {
			func(r *doctor.Survey) {
				r.Answers[2].Findings = startup.Problems{Locked: []string{"/d/a.locked", "/d/b.locked"}}.Findings("us-1")
			},
			"load", "us-1 cannot decrypt /d/a.locked and other files",
			"meshgw reload # on us-1, after you add the old key to the end of the keyring file",
		},
		"a retired gossip key": {
			func(r *doctor.Survey) {
				r.Answers[2].Findings = startup.Problems{KeyRetired: ago(time.Minute)}.Findings("us-1")
			},
			"members", "other nodes have retired the gossip key of us-1",
			"meshgw reload # on us-1, after you copy the keyring file from a node with the new key",
		},
		"a damaged file": {
			func(r *doctor.Survey) {
				r.Answers[2].Findings = startup.Problems{Damaged: []string{"/d/a.damaged"}}.Findings("us-1")
			},
			"load", "has set it aside as /d/a.damaged", "rm /d/a.damaged # on us-1, if no entry is missing",
		},
		"a seed where nobody is": {
			func(r *doctor.Survey) {
				r.Answers[0].Findings = startup.Problems{Seeds: []gossip.UnreachedSeed{{Seed: "ap-1.example.com", Reason: "no such host"}}}.Findings("eu-1")
			},
			"members", "the seed address ap-1.example.com has never been reached by eu-1: no such host", "meshgw status",
		},
		"a node that no seed has sent routes to": {
			func(r *doctor.Survey) {
				r.Answers[0].Findings = startup.Problems{
					AwaitsRoutes: "could not get the routes of the mesh: ap-1:7946: no such host", Seeds: []gossip.UnreachedSeed{{Seed: "ap-1", Reason: "no such host"}},
				}.Findings("eu-1")
			},
			"members", "eu-1 has no routes yet and answers all requests with 503: could not get the routes of the mesh: ap-1:7946: no such host", "meshgw agent --help # start the node again, with --join and the address of a running node",
		},
		"a node with another gossip key": {
			func(r *doctor.Survey) {
				m := member(*r, "eu-1", "us-1")
				m.Host, m.Status = "10.0.0.3", api.MemberFailed
				r.Answers = r.Answers[:1]
				r.Answers[0].Unfinished.Strangers = []doctor.KeyStranger{{IP: "10.0.0.3", Since: ago(time.Minute)}}
			},
			"members", "us-1 at 10.0.0.3 and eu-1 reject each other, because they have no gossip key in common", "meshgw keys list",
		},
		"a node that missed a rotation, to which all others are strangers": {
			func(r *doctor.Survey) {
				r.Answers = r.Answers[:1]
				r.Answers[0].Members, r.Answers[0].Unfinished.Strangers = nil, []doctor.KeyStranger{{IP: "10.0.0.2", Since: ago(time.Minute)}, {IP: "10.0.0.3", Since: ago(time.Minute)}}
			},
			"members", "10.0.0.2, 10.0.0.3 and eu-1 reject each other, because they have no gossip key in common: if the node belongs to another mesh, correct its seeds, and do not give it this mesh's key. If it is a member that has missed a key rotation, copy the keyring file of the mesh to it, and run meshgw reload there", "meshgw keys list",
		},
		"a node that has got the key again": {
			func(r *doctor.Survey) {
				member(*r, "eu-1", "us-1").Host = "10.0.0.3"
				r.Answers[0].Unfinished.Strangers = []doctor.KeyStranger{{IP: "10.0.0.3", Since: ago(time.Minute)}}
			},
			"", "", "",
		},
		"a node without a certificate": {
			func(r *doctor.Survey) {
				r.Answers[0].Unfinished.Strangers = []doctor.KeyStranger{{IP: "10.0.0.3", Since: ago(time.Minute), Certificate: true}}
			},
			"members", "10.0.0.3 and eu-1 reject each other, because only one side has a mesh certificate, their CAs differ, a certificate has expired, or a clock is wrong", "meshgw cert node --help",
		},
		"a region without a link": {
			func(r *doctor.Survey) {
				r.Answers[0].Unfinished.ClosedWays = []doctor.ClosedRegion{{Region: "us", Reason: "its nodes have no mesh certificates"}}
			},
			"upstreams", "region us cannot take over for eu: its nodes have no mesh certificates", "meshgw cert node --help",
		},
		"a service that hangs": {
			func(r *doctor.Survey) {
				for i := range 2 {
					r.Answers[i].Unfinished.Unanswered = []doctor.NoAnswer{{Upstream: "orders", Region: "eu", URL: "http://10.0.1.1", Clients: 5, Since: ago(time.Minute), InUse: true}}
				}
			},
			"upstreams", "orders in eu: http://10.0.1.1 accepts requests, but does not respond: 10 clients disconnected", "meshgw status --upstream orders",
		},
	} {
		r := well()
		test.harm(&r)
		d := diagnose(r)
		i := slices.IndexFunc(d.Checks, func(c api.Check) bool { return c.Name == test.check })
		if i < 0 {
			if !d.OK {
				t.Errorf("%s: %+v", name, d.Checks)
			}
			continue
		}
		if !slices.ContainsFunc(d.Checks[i].Findings, func(f api.Finding) bool { return strings.Contains(f.What, test.want) && f.Next == test.next }) {
			t.Errorf("%s: %+v", name, d.Checks[i].Findings)
		}
	}
}

func TestANodeThatMissedARotationIsNotCalledDead(t *testing.T) {
	r := well()
	r.Answers = r.Answers[:2]
	for i := range r.Answers {
		lost := member(r, r.Answers[i].Node, "us-1")
		lost.Host, lost.Status = "10.0.0.3", api.MemberFailed
		r.Answers[i].Unfinished.Strangers = []doctor.KeyStranger{{IP: "10.0.0.3", Since: now.Add(-time.Minute)}}
	}
	found := diagnose(r).Checks[2].Findings
	if len(found) != 1 || !strings.HasPrefix(found[0].What, "us-1 at 10.0.0.3 and eu-1, eu-2 reject each other") {
		t.Errorf("got %+v", found)
	}
}

func TestAKeyMismatchBetweenTwoOtherNodesIsFoundOnce(t *testing.T) {
	r := well() // eu-1 has the keys of both
	for node, other := range map[string]string{"eu-2": "us-1", "us-1": "eu-2"} {
		ip := map[string]string{"eu-2": "10.0.0.2", "us-1": "10.0.0.3"}[other]
		member(r, "eu-1", other).Host = ip
		*member(r, node, other) = doctor.Member{Name: other, Region: other[:2], Host: ip, Status: api.MemberAlive, Heard: 1}
		i := slices.IndexFunc(r.Answers, func(a doctor.NodeReport) bool { return a.Node == node })
		r.Answers[i].Unfinished.Strangers = []doctor.KeyStranger{{IP: ip, Since: now.Add(-time.Minute)}}
	}
	var found []string
	for _, f := range diagnose(r).Checks[2].Findings {
		if strings.Contains(f.What, "reject each other") {
			found = append(found, f.What)
		}
	}
	if len(found) != 1 || !strings.HasPrefix(found[0], "us-1 at 10.0.0.3 and eu-2 reject each other, because they have no gossip key in common") {
		t.Errorf("got %q", found)
	}
}

func TestAfterARestartTheDoctorSaysSinceWhenItKnows(t *testing.T) {
	r := well()
	for i := range r.Answers {
		r.Answers[i].Started = r.Answers[i].Clock.Add(-24 * time.Hour)
	}
	if got := diagnose(r).Checks[4].Summary; got != "no request failed in the last 5 minutes" {
		t.Errorf("got %q", got)
	}
	r.Answers[1].Started = r.Answers[1].Clock.Add(-90 * time.Second)
	if got := diagnose(r).Checks[4].Summary; got != "no request failed since 11:58 UTC, when eu-2 was started" {
		t.Errorf("got %q", got)
	}
	r.Answers[0].Errors = []doctor.Failure{{Error: "500", Count: 5, Last: r.Answers[0].Clock.Add(2 * time.Second), RequestID: "id"}}
	if got := diagnose(r).Checks[4].Findings[0].What; !strings.HasSuffix(got, "the last one 0s ago") {
		t.Errorf("got %q", got)
	}
}
