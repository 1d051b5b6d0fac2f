package demo

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAWholeMesh(t *testing.T) {
	whole := func() api.Status {
		s := api.Status{Node: api.Node{Name: "us-1", Region: "us", State: api.StateServing}, Upstreams: []api.Upstream{{Name: "hello"}}}
		for _, name := range []string{"us-1", "eu-1", "apac-1"} {
			s.Members = append(s.Members, api.Member{Name: name, Status: api.MemberAlive, RoutesVersion: 1})
			region, _, _ := strings.Cut(name, "-")
			s.Upstreams[0].Endpoints = append(s.Upstreams[0].Endpoints, api.Endpoint{Region: region, Healthy: true})
		}
		return s
	}
	for want, change := range map[string]func(*api.Status){
		"":                                     func(*api.Status) {},
		"us-1 sees 2 of 3 nodes":               func(s *api.Status) { s.Members = s.Members[:2] },
		"us-1 sees 2 of 3 nodes ":              func(s *api.Status) { s.Members[1].Status = api.MemberFailed },
		"us-1 sees 2 of 3 nodes  ":             func(s *api.Status) { s.Members[2].RoutesVersion = 0 },
		"eu-1 does not have the newest routes": func(s *api.Status) { s.Drift.Nodes = []api.DriftNode{{Name: "eu-1"}} },
		"us-1 is draining":                     func(s *api.Status) { s.Node.State = api.StateDraining },
		"us-1 does not use an endpoint in apac yet": func(s *api.Status) { s.Upstreams[0].Endpoints[2].Healthy = false },
	} {
		s := whole()
		change(&s)
		if got := lacks(s, 3); got != strings.TrimSpace(want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
