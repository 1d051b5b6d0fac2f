package members

import (
	"bytes"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
)

const adviceFor090 = "old runs meshgw 0.9.0, which is too old for this mesh, so it gets no forwarded requests and bills are incomplete: upgrade it one release at a time to 0.10.0 or later, or stop it"

// besideOldNode returns a mesh with a node of this release, a node of 0.10.0, a node without a report, and the node "old".
func besideOldNode(t *testing.T, old roster.Report, status string) *List {
	t.Helper()
	reports := map[string]roster.Report{
		"a":   {Build: "0.10.0", Capability: roster.Capability0100},
		"b":   {Build: "0.11.0", Capability: roster.CurrentCapability},
		"old": old,
	}
	return testMembers(t, reports, member("a", api.MemberAlive), member("b", api.MemberAlive), member("joining", api.MemberAlive), member("old", status))
}

func TestAnUnsupportedNodeIsLoggedOnceForEachVersion(t *testing.T) {
	t.Parallel()
	v030 := roster.Report{Build: "96a354a"}
	v090 := roster.Report{Build: "0.9.0", Capability: 6}
	v0100 := roster.Report{Build: "0.10.0", Capability: roster.Capability0100}
	var logged map[string]string
	for _, step := range []struct {
		name   string
		report roster.Report
		status string
		want   string
	}{
		{"has left long ago", v030, api.MemberLeft, ""},
		{"joins", v030, api.MemberAlive, "old runs meshgw 96a354a"},
		{"stays", v030, api.MemberAlive, ""},
		{"fails", v030, api.MemberFailed, ""},
		{"returns", v030, api.MemberAlive, ""},
		{"is upgraded to 0.9.0", v090, api.MemberAlive, adviceFor090},
		{"is upgraded to 0.10.0", v0100, api.MemberAlive, ""},
		{"is downgraded", v090, api.MemberAlive, adviceFor090},
	} {
		var out bytes.Buffer
		logged = logNewUnsupported(besideOldNode(t, step.report, step.status).All(), logged, zerolog.New(&out))
		got := out.String()
		if !strings.Contains(got, step.want) || strings.Count(got, "\n") != min(1, len(step.want)) {
			t.Errorf("the node %s: got the log %q, want %q", step.name, got, step.want)
		}
	}
}

func TestANewFeatureIsRefusedWhileAMemberRunsThePreviousRelease(t *testing.T) {
	t.Parallel()
	const refusal = "nothing was changed, because a greeting needs meshgw 0.11.0 on all nodes: upgrade or remove b"
	for _, tt := range []struct {
		capability int
		status     string
		isRefused  bool
	}{
		{roster.OldestCapability, api.MemberAlive, true},
		{roster.OldestCapability, api.MemberFailed, true},
		{roster.OldestCapability, api.MemberLeft, false},
		{roster.CurrentCapability, api.MemberAlive, false},
	} {
		reports := map[string]roster.Report{"a": {Capability: roster.CurrentCapability}, "b": {Capability: tt.capability}}
		list := testMembers(t, reports, member("a", api.MemberAlive), member("b", tt.status), member("joining", api.MemberAlive))
		err := CheckUpgraded("a greeting", list.All())
		problem, ok := errors.AsType[*api.Problem](err)
		if (err != nil) != tt.isRefused || (ok && (problem.Status != http.StatusConflict || problem.Detail != refusal)) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
