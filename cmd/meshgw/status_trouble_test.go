package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestStatusPutsTroubleFirst(t *testing.T) {
	up := api.Endpoint{URL: "http://up", Weight: 100, Healthy: true}
	down := api.Endpoint{URL: "http://down", Weight: 100}
	asleep := api.Endpoint{URL: "http://asleep", Weight: 100, State: "asleep"}
	status := api.Status{Isolated: true}
	add := func(name string, endpoints ...api.Endpoint) {
		status.Upstreams = append(status.Upstreams, api.Upstream{Name: name, Endpoints: endpoints})
	}
	add("fine", up)
	add("resting", asleep)
	for i := range 12 {
		add(fmt.Sprint("spare-", i), up, down)
	}
	add("zebra", down)
	mesh := api.Mesh{Members: []api.MeshNode{
		{Node: api.Node{Name: "a", State: api.StateServing}, Status: api.MemberAlive},
		{Node: api.Node{Name: "b"}, Status: api.MemberFailed},
	}}
	var b strings.Builder
	if err := printStatus(&b, status, mesh, api.Envoys{}); err != nil {
		t.Fatal(err)
	}
	rest := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		"ISOLATED",
		"TROUBLE 1 failed member: b",
		"TROUBLE 1 upstream with no endpoint in service: zebra",
		"TROUBLE 12 upstreams with some endpoints out of service: spare-0,", "and 7 more listen",
		"b failed", "a alive",
		"FAILOVER zebra", "spare-0", "fine", "resting",
		"http://down zebra", "http://down spare-0", "http://up spare-0", "http://up fine",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, b.String())
		}
	}
}
