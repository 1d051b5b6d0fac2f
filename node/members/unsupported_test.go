package members

import (
	"bytes"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
)

const adviceFor040 = "old runs meshgw 0.4.0, which is too old for this mesh: upgrade it one release at a time to 0.5.0 or later, or stop it"

// besideOldNode returns a mesh with a node of this release, a node of 0.5.0, a node without a report, and the node "old".
func besideOldNode(t *testing.T, old roster.Report, status string) *List {
	t.Helper()
	reports := map[string]roster.Report{
		"a":   {Build: "0.5.0", Capability: roster.LimitInquiries},
		"b":   {Build: "0.6.0", Capability: roster.LimitResets},
		"old": old,
	}
	return testMembers(t, reports, member("a", api.MemberAlive), member("b", api.MemberAlive), member("joining", api.MemberAlive), member("old", status))
}

func TestAnUnsupportedNodeIsLoggedOnceForEachVersion(t *testing.T) {
	t.Parallel()
	v030 := roster.Report{Build: "96a354a"}
	v040 := roster.Report{Build: "0.4.0", Capability: roster.LimitCalls}
	v050 := roster.Report{Build: "0.5.0", Capability: roster.LimitInquiries}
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
		{"is upgraded to 0.4.0", v040, api.MemberAlive, adviceFor040},
		{"is upgraded to 0.5.0", v050, api.MemberAlive, ""},
		{"is downgraded", v040, api.MemberAlive, adviceFor040},
	} {
		var out bytes.Buffer
		logged = logNewUnsupported(besideOldNode(t, step.report, step.status).All(), logged, zerolog.New(&out))
		got := out.String()
		if !strings.Contains(got, step.want) || strings.Count(got, "\n") != min(1, len(step.want)) {
			t.Errorf("the node %s: got the log %q, want %q", step.name, got, step.want)
		}
	}
}
