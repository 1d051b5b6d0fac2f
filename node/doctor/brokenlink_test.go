package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

func TestPacketsOfAThirdNodeDoNotCountForABrokenLink(t *testing.T) {
	r := well()
	r.Answers = r.Answers[:2]
	r.Silent = []doctor.Unreachable{
		{Name: "us-1", Region: "us", Status: api.MemberAlive, Reason: "context deadline exceeded", Code: api.UnansweredTimeout},
	}
	member(r, "eu-1", "us-1").Reached = false
	var findings string
	for _, check := range diagnose(r).Checks {
		for _, f := range check.Findings {
			findings += f.What + "\n"
		}
	}
	if strings.Contains(findings, "UDP packets arrive") || !strings.Contains(findings, "does not respond") {
		t.Errorf("want us-1 to be silent, without a claim that UDP packets arrive:\n%s", findings)
	}
}
