package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/enroll"
)

func TestAProblemOfAnEnrolledNodeHasOneFindingWithFittingAdvice(t *testing.T) {
	overdue := func(a *doctor.NodeReport) {
		a.Certificates[1].From, a.Certificates[1].Renew, a.Certificates[1].Until = now.AddDate(0, 0, -40), now.AddDate(0, 0, -10), now.AddDate(0, 0, 50)
	}
	for name, test := range map[string]struct {
		harm       func(a *doctor.NodeReport)
		what, next string
	}{
		"an interrupted revocation": {
			func(a *doctor.NodeReport) {
				a.Findings = enroll.Problems{Revoking: "us-2"}.Findings(a.Node)
				a.Unfinished.ManyKeys = now.AddDate(0, 0, -1)
				a.Keys, a.Certificates[2].Fingerprint = []string{"new", "aaa"}, "new"
			},
			"the revocation of us-2 has not finished", "meshgw remove us-2 --revoke",
		},
		"an overdue renewal": {overdue, "its renewal was due", "meshgw doctor"},
		"a failed renewal": {
			func(a *doctor.NodeReport) {
				overdue(a)
				a.Findings = enroll.Problems{RenewalError: "no space left"}.Findings(a.Node)
			},
			"eu-1 cannot renew its mesh certificate: no space left", "meshgw doctor",
		},
		"a revoked node that is still running": {
			func(a *doctor.NodeReport) {
				a.Unfinished.Strangers = []doctor.KeyStranger{{IP: "10.0.0.3", Since: now}}
			},
			"stop or block a revoked node", "meshgw join --help",
		},
	} {
		r := well()
		r.Answers[0].Enrolled = true
		test.harm(&r.Answers[0])
		var found []api.Finding
		for _, check := range diagnose(r).Checks {
			found = append(found, check.Findings...)
		}
		if len(found) != 1 || !strings.Contains(found[0].What, test.what) || !strings.HasPrefix(found[0].Next, test.next) {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}
