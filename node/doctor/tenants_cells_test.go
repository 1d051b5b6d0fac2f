package doctor_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

func TestAMemberThatIgnoresTheRegionsOfTenantsIsAProblem(t *testing.T) {
	t.Parallel()
	var survey doctor.Survey
	for _, node := range []string{"a", "b"} {
		facts := doctor.Facts{Node: node, IgnoringPlacements: []string{"old"}}
		survey.Answers = append(survey.Answers, doctor.NodeReport{Facts: facts})
	}
	var found []api.Finding
	for _, check := range doctor.Diagnose(survey).Checks {
		found = append(found, check.Findings...)
	}
	found = slices.DeleteFunc(found, func(f api.Finding) bool { return f.Code != "tenant_regions_ignored" })
	if len(found) != 1 || !slices.Equal(found[0].Nodes, []string{"old"}) {
		t.Errorf("got %+v, want one finding about the node old", found)
	}
}
