package kong_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// Another route that matches the same requests, too, must not let clients in whom Kong may turn away.
func TestNoOtherRouteLetsInWhomOneTurnsAway(t *testing.T) {
	const consumers = `
plugins: [{name: key-auth, route: guarded}]
consumers:
- {username: ann, keyauth_credentials: [{key: a}], acls: [{group: gold}]}
- {username: bob, keyauth_credentials: [{key: b}], acls: [{group: iron}]}
`
	for name, test := range map[string]struct {
		routes  string
		request request
	}{
		"one of its paths continues the other": {
			"{name: open, methods: [GET], paths: [/a]}, {name: guarded, headers: {x-version: [A]}, paths: [/a, /ab]}",
			request{method: "GET", path: "/ab", version: "a"},
		},
		"each is for another consumer, and one has a host that meshgw cannot match": {
			"{name: guarded, hosts: [a.*], paths: [/], plugins: [{name: acl, config: {allow: [gold]}}]}, {name: open, methods: [GET], paths: [/], plugins: [{name: key-auth}, {name: acl, config: {allow: [iron]}}]}",
			request{method: "GET", path: "/", key: "b"},
		},
	} {
		test.request.host, test.request.client = "a.test", "10.1.1.1"
		i := read(t, "services: [{name: s, host: 10.0.0.0, routes: ["+test.routes+"]}]"+consumers)
		table, _ := routetable.Compile(i.Spec)
		if got, route := ours(table, test.request); got.in {
			t.Errorf("%s: route %s lets it in: %+v", name, route, i.Routes)
		}
	}
}
