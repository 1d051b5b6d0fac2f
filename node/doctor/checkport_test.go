package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
)

func TestAFailingCheckIsTestedAtItsOwnPort(t *testing.T) {
	t.Parallel()
	r := well()
	failure := failover.CheckedAt(failover.StatusReason(503), "http://10.0.0.7:8081")
	reason := failover.Reason{Source: failover.ByCheck, Node: "us-1", Failure: failure}.String()
	r.Answers[0].Upstreams[0].Bad = []api.Endpoint{
		{URL: "http://10.0.0.7:80", Region: "us", State: "unhealthy", Reason: reason},
	}
	var commands []string
	for _, c := range diagnose(r).Checks {
		for _, f := range c.Findings {
			commands = append(commands, f.Next)
		}
	}
	if len(commands) != 1 || !strings.Contains(commands[0], "http://10.0.0.7:8081") {
		t.Errorf("got %q, want one command for port 8081", commands)
	}
}
