package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/doctor"
)

func TestAnOpenGuardIsAFindingUnlessAControllerOwnsTheRoute(t *testing.T) {
	r := well()
	r.Answers[0].OpenGuards = []doctor.OpenGuard{{Route: "ingress", Controller: "cluster", Reason: "is open"}}
	if routes := diagnose(r).Checks[0]; !routes.OK || len(routes.Notes) != 1 {
		t.Errorf("got %+v, want only a note", routes)
	}
	for i := range r.Answers {
		r.Answers[i].OpenGuards = []doctor.OpenGuard{{Route: "admin", Reason: "is open"}}
	}
	routes := diagnose(r).Checks[0]
	if routes.OK || len(routes.Findings) != 1 || !strings.Contains(routes.Findings[0].What, "route admin: is open") {
		t.Errorf("got %+v, want one finding about admin", routes)
	}
}

func TestAnUnfinishedAuditOfTheGuardsIsANote(t *testing.T) {
	r := well()
	r.Answers[0].GuardsUnchecked = true
	if routes := diagnose(r).Checks[0]; !routes.OK || len(routes.Notes) != 1 || routes.Notes[0].Code != "guards_unchecked" {
		t.Errorf("got %+v, want only a note", routes)
	}
}
