package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/doctor"
)

// allFindings returns the findings of a survey, one on each line.
func allFindings(r doctor.Survey) string {
	var text strings.Builder
	for _, check := range diagnose(r).Checks {
		for _, f := range check.Findings {
			text.WriteString(f.What + "\n")
		}
	}
	return text.String()
}

func TestChecksThatTimedOutOnABusyMachineBlameNoFirewall(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "10.0.0.9"} {
		r := well()
		for i := range 2 {
			r.Answers[i].Strays = []doctor.Stray{{Name: "us-1", Address: host + ":7946", From: host}}
		}
		if found := allFindings(r); found != "" {
			t.Errorf("for %s, got the findings %q", host, found)
		}
	}
}

func TestAKeptDrainIsNotTakenForAForgottenOne(t *testing.T) {
	r := well()
	r.Answers[0].Findings = availability.Drain{Since: r.Now.Add(-time.Hour), IsKept: true}.Findings("eu-1", r.Now)
	if found := allFindings(r); found != "" {
		t.Errorf("got the findings %q", found)
	}
}
