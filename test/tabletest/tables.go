// Package tabletest provides route files and tables for tests.
package tabletest

import (
	_ "embed" // for full.yaml
	"fmt"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

//go:embed full.yaml
var full []byte

// Env is the environment that full.yaml uses.
func Env(name string) (string, bool) {
	value, ok := map[string]string{"ENV": "prod", "EMPTY": "", "WEIGHT": "7"}[name]
	return value, ok
}

// File returns a route file named f.yaml with this text.
func File(text string) routefile.Source {
	return routefile.Source{Name: "f.yaml", Data: []byte(text)}
}

// FullText returns a route file that uses every key.
func FullText() []byte { return slices.Clone(full) }

// Full returns FullText, decoded and valid.
func Full(t *testing.T) *routefile.File {
	t.Helper()
	f, err := routefile.Decode(Env, routefile.Source{Name: "full.yaml", Data: full})
	if err != nil {
		t.Fatal(err)
	}
	if ps := routetable.Validate(f.Spec).Errors(); len(ps) > 0 {
		t.Fatal(ps)
	}
	return f
}

// Respond returns a route that needs no upstream.
func Respond(name string, hosts []string, match ...routetable.Match) routetable.Route {
	return routetable.Route{Name: name, Hosts: hosts, Match: match, Respond: &routetable.Respond{Status: 200}}
}

// Big returns a table with n routes, 10 per host.
func Big(n int) *routetable.Spec {
	spec := &routetable.Spec{}
	for i := range max(1, n/10) {
		spec.Upstreams = append(spec.Upstreams, routetable.Upstream{
			Name:      fmt.Sprintf("up-%d", i),
			Endpoints: []routetable.Endpoint{{URL: fmt.Sprintf("http://10.0.%d.%d:8080", i/250, i%250)}},
		})
	}
	for i := range n {
		spec.Routes = append(spec.Routes, routetable.Route{
			Name:     fmt.Sprintf("route-%05d", i),
			Hosts:    []string{fmt.Sprintf("h%d.example.com", i/10)},
			Match:    []routetable.Match{{PathPrefix: fmt.Sprintf("/v1/service-%d", i%10), Methods: []string{"POST", "GET"}}},
			Upstream: fmt.Sprintf("up-%d", i/10),
		})
	}
	return spec
}
