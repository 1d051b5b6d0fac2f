package routefile_test

import (
	"maps"
	"testing"
)

func TestARouteRemovesAHeaderThatTheDefaultsSet(t *testing.T) {
	t.Parallel()
	file, err := readValid(`
defaults:
  route:
    response_headers: {set: {x-frame-options: DENY, x-team: a}, add: {x-via: b}}
routes:
  - {name: embed, hosts: a.test, respond: {status: 200}, response_headers: {remove: [X-Frame-Options, x-via]}}
  - {name: own, hosts: b.test, respond: {status: 200}, response_headers: {remove: x-team, set: {x-team: c}}}
  - {name: plain, respond: {status: 200}}
`)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []map[string]string{
		{"x-team": "a"},
		{"x-frame-options": "DENY", "x-team": "c", "x-via": "b"},
		{"x-frame-options": "DENY", "x-team": "a", "x-via": "b"},
	} {
		route := file.Spec.Routes[i]
		got := maps.Clone(route.ResponseHeaders.Set)
		maps.Copy(got, route.ResponseHeaders.Add)
		if !maps.Equal(got, want) {
			t.Errorf("route %s sends %v, want %v", route.Name, got, want)
		}
	}
}
