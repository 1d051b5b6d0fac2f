package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
)

func TestALimitThatOftenMakesRequestsWaitIsNotedWithItsCure(t *testing.T) {
	r := well()
	recent := limitwaits.Recent{Requests: 100, Waits: 50, Total: 8 * time.Second}
	logins := limitwaits.Frequent{Limit: "logins", Recent: recent}
	r.Answers[0].LimitWaits = []limitwaits.Frequent{logins}
	r.Answers[2].LimitWaits = []limitwaits.Frequent{logins, {Limit: "daily", IsLongQuota: true, Recent: recent}}

	load := diagnose(r).Checks[3]
	if !load.OK || len(load.Notes) != 2 {
		t.Fatalf("got %+v, want only two notes", load)
	}
	const want = "limit logins makes 50 % of its requests wait for another node, for 160ms on average; with `scope: region`"
	if note := load.Notes[0]; !strings.Contains(note.What, want) || len(note.Nodes) != 2 {
		t.Errorf("got %+v", note)
	}
	if what := load.Notes[1].What; strings.Contains(what, "scope: region") {
		t.Errorf("got %q, but a daily limit cannot have that scope", what)
	}

	for i := range r.Answers {
		r.Answers[i].Region = "eu"
	}
	for _, note := range diagnose(r).Checks[3].Notes {
		t.Errorf("got %q in a mesh of one region", note.What)
	}
}
