package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAnEndpointIsTestedFromItsOwnRegion(t *testing.T) {
	t.Parallel()
	r := well()
	r.Answers[0].Upstreams[0].Bad = []api.Endpoint{{URL: "http://10.0.0.7", Region: "us", State: "unhealthy"}}
	var commands []string
	for _, c := range diagnose(r).Checks {
		for _, f := range c.Findings {
			commands = append(commands, f.Next)
		}
	}
	if len(commands) != 1 || !strings.HasSuffix(commands[0], "# on us-1") {
		t.Errorf("got %q, want one command for us-1", commands)
	}
}

func TestAFailingRegionIsReportedWithItsReason(t *testing.T) {
	t.Parallel()
	r := well()
	r.Answers[0].Upstreams[0].Failing = []api.RegionShare{{Region: "eu", Failing: true, Reason: "too many requests get server errors"}}
	var found []string
	for _, c := range diagnose(r).Checks {
		for _, f := range c.Findings {
			found = append(found, f.What)
		}
	}
	const want = "is failing in eu: too many requests get server errors; its requests go to other regions"
	if len(found) != 1 || !strings.HasSuffix(found[0], want) {
		t.Errorf("got %q, want one finding with %q", found, want)
	}
}

func TestRejectedRequestsAreReportedWithTheRegionsThatAreFull(t *testing.T) {
	t.Parallel()
	r := well()
	r.Answers[0].Upstreams[0].Refused = 0.6
	r.Answers[0].Upstreams[0].Full = []string{"us"}
	var found []string
	for _, c := range diagnose(r).Checks {
		for _, f := range c.Findings {
			found = append(found, f.What)
		}
	}
	const want = "60 % of the requests are rejected, because no region has capacity for them: us is full"
	if len(found) != 1 || !strings.HasSuffix(found[0], want) {
		t.Errorf("got %q, want one finding with %q", found, want)
	}
}
