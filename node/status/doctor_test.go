package status

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/members/roster"
)

func TestTheDoctorNamesAnUnsupportedNodeAndShowsNothingOfItsAnswer(t *testing.T) {
	t.Parallel()
	m := besideOldNode(t, roster.Report{Build: "0.9.0", Capability: 6}, api.MemberAlive)
	results := members.RejectUnsupported([]calls.Result{
		{Node: "a", Data: []byte(`{"node":"a"}`)},
		{Node: "b", Data: []byte(`{"node":"b"}`)},
		{Node: "joining", Data: []byte(`{"node":"joining"}`)},
		{Node: "old", Data: []byte(`{"node":"old","routes":{"pending":[{"kind":"file","reason":"s3cret"}]}}`)},
	}, m.Roster)
	d := doctor.Diagnose(survey(m, results))
	if got := strings.Join(d.Nodes, " "); got != "a b joining" || d.OK {
		t.Errorf("got the answers of %s, and OK is %t", got, d.OK)
	}
	var findings []string
	for _, check := range d.Checks {
		for _, f := range check.Findings {
			findings = append(findings, f.What)
		}
	}
	if len(findings) != 1 || findings[0] != adviceFor090 {
		t.Errorf("got the findings %q, want only %q", findings, adviceFor090)
	}
}

const adviceFor090 = "old runs meshgw 0.9.0, which is too old for this mesh, so it gets no forwarded requests and bills are incomplete: upgrade it one release at a time to 0.10.0 or later, or stop it"

// besideOldNode returns a mesh with a node of this release, a node of 0.10.0, a node without a report, and the node "old".
func besideOldNode(t *testing.T, old roster.Report, status string) *members.List {
	t.Helper()
	reports := map[string]roster.Report{
		"a":   {Build: "0.11.0", Capability: roster.CurrentCapability},
		"b":   {Build: "0.10.0", Capability: roster.Capability0100},
		"old": old,
	}
	return testMembers(t, reports, member("a", api.MemberAlive), member("b", api.MemberAlive), member("joining", api.MemberAlive), member("old", status))
}
