package envoy_test

import (
	"bytes"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/envoy"
)

func TestTheNodesGetRequestsForAFrontControllerOnlyIfARouteIsRestricted(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{
		"": false,
		"}, {name: admin, upstream: u, match: {path_prefix: /admin}, allow: [10.0.0.0/8]": true,
	} {
		s := new(envoy.Builder).Snapshot(&envoy.View{Rules: &envoy.Rules{Table: compile(t, keys, "")}})
		routes := s.Routing.Routes[envoy.RoutesName].GetResource().GetValue()
		if got := bytes.Contains(routes, []byte("/index.php")); got != want {
			t.Errorf("with %q: got %t, want %t", keys, got, want)
		}
	}
}
