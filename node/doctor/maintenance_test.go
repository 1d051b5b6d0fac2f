package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

func TestMaintenanceIsAProblemOnlyIfANodeLacksIt(t *testing.T) {
	hosts := []string{"shop.example.com"}
	routesCheck := func(atB []string) api.Check {
		return diagnose(doctor.Survey{Answers: []doctor.NodeReport{
			{Facts: doctor.Facts{Node: "a", Maintenance: hosts}}, {Facts: doctor.Facts{Node: "b", Maintenance: atB}},
		}}).Checks[0]
	}
	if c := routesCheck(hosts); !c.OK || len(c.Notes) != 1 || !strings.HasPrefix(c.Notes[0].What, "shop.example.com is in maintenance mode") {
		t.Errorf("at all nodes: got %+v", c)
	}
	if c := routesCheck(nil); c.OK || !strings.Contains(c.Findings[0].What, "but not at b") {
		t.Errorf("at one node: got %+v", c)
	}
}

func TestAFindingGivesEachReasonOnce(t *testing.T) {
	report := func(node, state, reason string) doctor.NodeReport {
		bad := []api.Endpoint{{URL: "http://a", State: state, Reason: reason}}
		return doctor.NodeReport{Facts: doctor.Facts{Node: node, Upstreams: []doctor.Upstream{{Name: "u", Total: map[string]int{"": 1}, Bad: bad}}}}
	}
	d := diagnose(doctor.Survey{Answers: []doctor.NodeReport{
		report("a", "down", "health check fails at a: refused"), report("b", "open", "breaker open at b: refused"), report("c", "down", "health check fails at c: refused"),
	}})
	if what := d.Checks[1].Findings[0].What; strings.Count(what, "refused") != 1 {
		t.Errorf("got %q", what)
	}
}
