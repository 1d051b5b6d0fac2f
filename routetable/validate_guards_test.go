package routetable_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func namesOf(problems routetable.Problems) string {
	var names []string
	for _, p := range problems {
		names = append(names, p.Name)
	}
	return strings.Join(names, " ")
}

func TestAGuardThatDoesNotHoldIsAnError(t *testing.T) {
	t.Parallel()
	jwt := func(more string) string {
		return "- {name: guard, upstream: app, auth: [{jwt: {jwks: /keys.json, algorithms: [RS256]" + more + "}}], hosts: [a.test]}\n"
	}
	const prefix = "match: [{path_prefix: /admin}]"
	const images = "- {name: images, upstream: app, match: [{path_regex: '/.*[.]png'}]}"
	const keys = "match: [{path_regex: '/.*[.]pem'}]"
	for routes, want := range map[string]string{
		guardFor("precedence: 1, listeners: [https], "+prefix) + images:                                                     "bypassed",
		guardFor("hosts: [a.test], "+prefix) + images:                                                                       "unprotected-host",
		guardFor("hosts: [a.test], "+keys) + "- {name: assets, upstream: app, match: [{path_prefix: /assets}]}":             "unprotected-host",
		guardFor("hosts: [a.test], "+prefix) + strings.Replace(images, "app", "other", 1):                                   "",
		guardFor("hosts: [a.test], "+prefix) + strings.Replace(images, "/.*", "/admin/icons/.*", 1):                         "unprotected-host",
		guardFor("hosts: [a.test], "+prefix) + strings.Replace(images, "png'", "png', exclude: [{path_prefix: /admin}]", 1): "",
		guardFor(prefix) + openSite:                                                                                      "",
		guardFor(prefix) + "- {name: site, upstream: app, hosts: [a.test]}":                                              "bypassed",
		guardFor("listeners: [https], "+prefix) + openSite:                                                               "bypassed",
		guardFor("listeners: [https], "+prefix) + "- {name: site, upstream: app, listeners: [https, inner]}":             "bypassed",
		guardFor("listeners: [https], "+prefix) + "- {name: site, upstream: app, listeners: [inner]}":                    "",
		guardFor("hosts: [a.test], "+prefix) + openSite:                                                                  "unprotected-host",
		guardFor("match: [{path: /admin}]") + openSite:                                                                   "",
		guardFor("match: [{path_regex: '/users/[0-9]+/export'}]") + openSite:                                             "",
		guardFor("match: [{path_regex: '/users/[0-9]+/export[.]php'}]") + openSite:                                       "",
		guardFor("match: [{path_prefix: /admin, methods: [GET]}]") + openSite:                                            "bypassed",
		guardFor("match: [{path_prefix: /admin, methods: [GET, HEAD]}]") + openSite:                                      "bypassed",
		guardFor("match: [{path_prefix: /admin*}]"):                                                                      "literal-wildcard",
		guardFor("match: [{path_regex: ^/admin}]"):                                                                       "partial-regex",
		guardFor("match: [{path_regex: admin/.*}]"):                                                                      "never-matches",
		guardFor("match: [{path_prefix: /admin, exclude: [{path_prefix: /admin/css*}]}]"):                                "",
		"- {name: site, upstream: app, match: [{path_prefix: /admin*}]}":                                                 "",
		guardFor(prefix) + "- {name: before, upstream: app, " + prefix + "}":                                             "bypassed",
		guardFor(prefix) + "- {name: before, redirect: {host: b.test}, " + prefix + "}":                                  "",
		guardFor(prefix) + "- {name: later, upstream: app, " + prefix + "}":                                              "bypassed",
		guardFor(prefix) + "- {name: before, upstream: app, auth: [{api_key: {}}], " + prefix + "}":                      "",
		guardFor(prefix) + "- {name: before, upstream: app, ignore_warnings: [shadowed], precedence: 1, " + prefix + "}": "bypassed",
		jwt(""):                        "any-audience",
		jwt(", audience: ''"):          "any-audience",
		jwt(", audience: shop"):        "",
		jwt(", require: {sub: [ann]}"): "",
		"- {name: guard, upstream: app, auth: [{jwt: {issuer: 'https://login.example.com', algorithms: [RS256]}}]}": "any-audience",
	} {
		file := decodeRoutes(t, routes)
		problems := file.Validate()
		if got := namesOf(problems.Errors()); got != want || (want != "" && strings.Count(namesOf(problems), want) != 1) {
			t.Errorf("got %v, want only the error %q, with\n%s", problems, want, routes)
		}
		if got := namesOf(compileStored(t, file.Spec).AllOpenGuards()); got != want {
			t.Errorf("the stored table has %q, want %q, with\n%s", got, want, routes)
		}
		accepted := strings.Replace(routes, "name: guard,", "name: guard, ignore_warnings: ["+want+"],", 1)
		if routetable.NeedsExemption(want) {
			accepted = strings.ReplaceAll(routes, "upstream: app", "exempt_from: guard, upstream: app")
		}
		if err := decodeRoutes(t, accepted).Validate().Err(); want != "" && err != nil {
			t.Errorf("the risk cannot be accepted: %v", err)
		}
	}
}

// compileStored compiles routes as a node loads them, and checks that all of them are served.
func compileStored(t *testing.T, spec *routetable.Spec) *routetable.Table {
	t.Helper()
	table, problems := routetable.Compile(spec)
	if problems.Err() != nil || len(table.CompiledRoutes()) != len(spec.Routes) {
		t.Fatalf("not all routes are served: %v", problems)
	}
	return table
}

func TestOnlyTheChangedRouteOfAPairIsRefused(t *testing.T) {
	t.Parallel()
	for _, routes := range []string{
		guardFor("match: [{path_prefix: /admin}, {path_prefix: /staff}]") + "- {name: open, upstream: app, precedence: 1, match: [{path_prefix: /staff}]}\n",
		guardFor("listeners: [https], match: [{path_prefix: /admin}]") + "- {name: open, upstream: app}\n",
	} {
		spec := decodeRoutes(t, routes+"- {name: unrelated, hosts: [b.test], upstream: other, match: [{path: /x}]}").Spec
		table := compileStored(t, spec)
		for changed, want := range map[string]int{"guard": 1, "open": 1, "unrelated": 0} {
			errs := table.OpenGuards(spec, func(id routetable.ID) bool { return id.Name == changed }, nil)
			if len(errs) != want || (want > 0 && errs[0].Object != "route/"+changed) {
				t.Errorf("a change of %s got %v, want %d errors about it, with\n%s", changed, errs, want, routes)
			}
		}
	}
}

func TestManyOtherWarningsDoNotHideAnOpenGuard(t *testing.T) {
	t.Parallel()
	spec := decodeRoutes(t, "- {name: a, upstream: app, hosts: [a.test, a.test, a.test, a.test]}\n"+guardFor("hosts: [b.test], match: [{path_prefix: /x*}]")).Spec
	if got := namesOf(routetable.ValidateFirst(spec, 1).Errors()); got != "literal-wildcard" {
		t.Errorf("got the errors %q, want literal-wildcard", got)
	}
}

func TestOnlyTheRealBypassIsRefusedAmongManySimilarPatterns(t *testing.T) {
	t.Parallel()
	const pair = `
- {name: orders%[2]d, hosts: a.test, upstream: app, match: {path_regex: "%[1]s/r%[2]d/[0-9]+/orders(/.*)?"}, allow: {cidrs: 10.0.0.0/8}}
- {name: open%[2]d, hosts: a.test, upstream: app, match: {path_regex: "%[1]s/r%[2]d/[0-9]+/%[3]s/[a-z]+"}}`
	for _, start := range []string{"/v1", "/v[12]", "/orgs/[^/]+"} {
		var routes strings.Builder
		for i := range 300 {
			fmt.Fprintf(&routes, pair, start, i, "preview")
		}
		fmt.Fprintf(&routes, pair, start, 300, "[a-z]+")
		errs := routetable.ValidateFirst(decodeRoutes(t, routes.String()[1:]+"\n").Spec, 10).Errors()
		if len(errs) != 1 || !strings.Contains(errs[0].Message, "/r300/") {
			t.Errorf("%s: got the errors %v, want one with a path below r300", start, errs)
		}
	}
}
