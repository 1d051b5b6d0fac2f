package doctor_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

func TestRepeatedNotesShareOneLine(t *testing.T) {
	facts := doctor.Facts{Node: "a", Maintenance: []string{"a.example.com", "b.example.com"}, Upstreams: []doctor.Upstream{
		{Name: "users", Alone: "it has one endpoint"},
		{Name: "orders", Alone: "it has one endpoint"},
		{Name: "search", Alone: "all its endpoints are in region eu"},
	}}
	var got []string
	for _, c := range diagnose(doctor.Survey{Answers: []doctor.NodeReport{{Facts: facts}}}).Checks {
		for _, note := range c.Notes {
			got = append(got, note.What)
		}
	}
	want := []string{
		"a.example.com, b.example.com are in maintenance mode: their clients get 503",
		"orders, users cannot fail over: each has one endpoint",
		"search cannot fail over: all its endpoints are in region eu",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the notes %q, want %q", got, want)
	}
}

func TestEndpointWithoutRegionServesInEveryRegion(t *testing.T) {
	total := map[string]int{"": 1, "eu": 1}
	facts := doctor.Facts{Node: "a", Upstreams: []doctor.Upstream{
		{Name: "orders", Total: total, Bad: []api.Endpoint{{URL: "http://main", Region: "eu", State: "unhealthy"}}},
		{Name: "users", Total: total, Bad: []api.Endpoint{{URL: "http://backup", State: "unhealthy"}}},
	}}
	var got []string
	for _, c := range diagnose(doctor.Survey{Answers: []doctor.NodeReport{{Facts: facts}}}).Checks {
		for _, finding := range c.Findings {
			if c.Name == api.CheckUpstreams {
				got = append(got, finding.What)
			}
		}
	}
	want := []string{"orders in eu: http://main is unhealthy: its health check fails", "users: http://backup is unhealthy: its health check fails"}
	if !slices.Equal(got, want) {
		t.Errorf("got the findings %q, want %q", got, want)
	}
}
