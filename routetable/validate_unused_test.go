package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestARouteThatNeverRespondsIsTold(t *testing.T) {
	const all, ok = "\n", ", respond: {status: 200}}"
	for _, tt := range []struct{ a, b, want string }{ // a comes first by name
		{"match: [{path_regex: '/api/.*'}]", "match: [{path_prefix: /api/users}]", `never gets a request: route "a" gets them all`},
		{"match: [{path_regex: '/api/.+'}]", "match: [{path_prefix: /api/users, methods: [GET]}]", `route "a" gets them all`},
		{"match: [{path_regex: '/api/.*'}]", "match: [{path_prefix: /api}]", ""}, // it gets /api
		{"match: [{path_regex: '/api/.*'}]", "match: [{path: /api/users}]", ""},
		{"match: [{path_regex: '/.*', methods: [GET]}]", "match: [{path_prefix: /}]", ""},
		{"match: [{path_regex: '/.*', methods: [GET]}, {path_regex: '.*', methods: [POST]}]", "match: [{path_prefix: /, methods: [GET, POST]}]", `route "a" gets them all`},
		{"match: [{path_regex: '/.*', headers: [{name: x, value: y}]}]", "match: [{path_prefix: /, headers: [{name: X, value: y}, {name: z, value: y}]}]", `route "a" gets them all`},
		{"match: [{path_regex: '/.*', headers: [{name: x, value: y}]}]", "match: [{path_prefix: /, headers: [{name: x, value: Y}]}]", ""},
		{"match: [{path_regex: '/.*', headers: [{name: x, value: y, ignore_case: true}]}]", "match: [{path_prefix: /, headers: [{name: x, value: Y}]}]", `route "a" gets them all`},
		{"match: [{path_regex: '/.*', cookies: [{name: x, value: y}]}]", "match: [{path_prefix: /, cookies: [{name: x, value: z}]}]", ""},
		{"match: [{path_regex: '/.*'}], hosts: [a.io]", "match: [{path_prefix: /}], hosts: [a.io, b.io]", `never gets a request for a.io: route "a" gets them all`},
		{"match: [{path_regex: '/.*'}], hosts: ['*.a.io']", "match: [{path_prefix: /}], hosts: [x.a.io]", ""},
		{"match: [{path_regex: '/.*'}], listeners: [http]", "match: [{path_prefix: /}]", ""},
		{"match: [{path_regex: '/.*'}], listeners: [http, https]", "match: [{path_prefix: /}], listeners: [https]", `route "a" gets them all`},
		{"match: [{path: /x}]", "match: [{path: /x}]", "because its name sorts first"},
		{"match: [{path: /y}]", "match: [{path_regex: '/x.*'}, {path_prefix: /xy}]", "match[0] of the same route gets them all"},
	} {
		file, err := routefile.Decode(nil, tabletest.File("routes:\n- {name: a, "+tt.a+ok+all+"- {name: b, "+tt.b+ok+all))
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, p := range file.Validate() {
			if p.Object == "route/b" && p.Line == 3 {
				got += p.Error()
			}
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s, then %s: got %q, want %q", tt.a, tt.b, got, tt.want)
		}
	}
}

func TestARouteIsComparedWithTheWholeTable(t *testing.T) {
	decode := func(text string) *routetable.Spec {
		file, err := routefile.Decode(nil, tabletest.File(text))
		if err != nil {
			t.Fatal(err)
		}
		return file.Spec
	}
	const old = "{name: old, match: [{path_prefix: /api/v1}], respond: {status: 200}}"
	wide := "{name: wide, match: [{path_regex: '/api/.*'}], upstream: empty}"
	table, problems := routetable.Compile(decode("upstreams: [{name: empty}]\nroutes: [" + old + ", " + wide + "]\n"))
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	for part, want := range map[string]string{
		"routes: [" + old + "]\n": `warning: routes[0].match[0] (route/old): never gets a request: route "wide" gets them all [shadowed]`,
		"routes: [" + wide + "]\n": `warning: routes[0] (route/wide): upstream empty has no endpoints in service: all requests get 503 [no-endpoints]` + "\n" +
			`warning: routes[0] (route/wide): gets all requests of route "old", so that route is no longer used [shadowed]`,
		"upstreams: [{name: empty}]\n": "",
	} {
		if got := table.Unused(decode(part)).Error(); got != want {
			t.Errorf("%s: got %s, want %s", part, got, want)
		}
	}
}

func TestOnlyTheChangedRoutesOfAFileAreExamined(t *testing.T) {
	t.Parallel()
	file, err := routefile.Decode(nil, tabletest.File(`routes:
- {name: a, match: [{path_prefix: /api/a}], respond: {status: 200}}
- {name: b, match: [{path_prefix: /api/b}], respond: {status: 200}}
- {name: wide, match: [{path_regex: '/api/.*'}], respond: {status: 200}}
`))
	if err != nil {
		t.Fatal(err)
	}
	table, _ := routetable.Compile(file.Spec)
	got := table.UnusedAmong(file.Spec, func(id routetable.ID) bool { return id.Name == "b" })
	if len(got) != 1 || got[0].Object != "route/b" || got[0].Path != "routes[1].match[0]" {
		t.Errorf("got the warnings %v, want one for the route b", got)
	}
}
