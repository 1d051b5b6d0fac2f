package tabletest

import (
	"fmt"

	"github.com/meshgw/meshgw/routetable"
)

// Services returns a sorted table for api.example.com in which each service has an upstream and 25 routes behind an allow
// list. The first route has the prefix /v1/orders. With hasTeams, each service is a team whose area has the allow list.
func Services(count int, hasTeams bool, endpoint string) *routetable.Spec {
	spec := new(routetable.Spec)
	hosts := []string{"api.example.com"}
	allow := &routetable.CIDRs{CIDRs: []string{"127.0.0.0/8"}}
	for i := range count {
		name, prefix := fmt.Sprintf("s%03d", i), fmt.Sprint("/v1/service", i)
		if i == 0 {
			prefix = "/v1/orders"
		}
		route := routetable.Route{Hosts: hosts, Upstream: name + ".app", Allow: allow}
		if hasTeams {
			route.Team = name
			route.Allow = nil
			spec.Add(&routetable.Team{
				Name:      name,
				Areas:     []routetable.Area{{Hosts: hosts, PathPrefixes: []string{prefix}, Allow: allow}},
				Addresses: []string{"0.0.0.0/0"},
			})
		}
		spec.Add(&routetable.Upstream{
			Name:      route.Upstream,
			Team:      route.Team,
			Endpoints: []routetable.Endpoint{{URL: endpoint}},
		})
		for j := range 25 {
			route.Name = fmt.Sprintf("%s.r%02d", name, j)
			route.Match = []routetable.Match{{PathPrefix: prefix}}
			if j > 0 {
				route.Match[0].PathPrefix += fmt.Sprint("/part", j)
			}
			spec.Add(&route)
		}
	}
	return spec
}
