package routetable_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/tabletest"
)

func always(routetable.ID) bool { return true }

func TestARouteThatTakesProtectedRequestsNeedsAnExemption(t *testing.T) {
	t.Parallel()
	const (
		admin  = "match: [{path_prefix: /admin}]"
		images = `match: [{path_regex: '/.*\.png'}]`
		bots   = "match: [{headers: [{name: user-agent, value: bot}]}]"

		never    = ""
		ifShared = "app"
		ifKind   = "app refusal"
		always   = "app other refusal"
	)
	for _, c := range []struct{ name, protected, open, isReported string }{
		{"a pattern over a prefix", admin, images, always},
		{"a class with a slash", "match: [{path_prefix: /app/admin}]", "match: [{path_regex: '/app[^x].*'}]", always},
		{"a pattern in any case", admin, "match: [{path_regex: '(?i)/ADMIN/.*'}]", always},
		{"a longer pattern", "match: [{path_regex: '/(a|b)/.*'}]", `match: [{path_regex: '/.*\.(css|js|png)'}]`, always},
		{"a host over a prefix without hosts", admin, "hosts: [a.test]", always},
		{"a host over a precedence without hosts", "precedence: 9, " + admin, "hosts: [a.test]", always},
		{"one host that is not listed", "hosts: ['*', a.test], " + admin, "hosts: [a.test, b.test]", always},
		{"an exact host below a wildcard", "hosts: ['*.test'], " + admin, "hosts: [a.test], " + images, always},
		{"a pattern that goes on after a script", `match: [{path_regex: '/.*\.php(/.*)?'}]`, `match: [{path_regex: '/.*\.(css|js|png|jpg)'}]`, always},
		{"a directory over a kind of file", `match: [{path_regex: '/.*\.php'}]`, "match: [{path_regex: '/uploads/.*'}]", always},
		{"a precedence of the open route", admin, "precedence: 1, " + images, always},
		{"a tie", admin, admin, always},
		{"a variable segment over a prefix", "match: [{path_prefix: /a/admin}]", "match: [{path_regex: '/[^/]+/admin/x'}]", always},
		{"an exemption from another route", admin, "exempt_from: [q], " + images, always},
		{"a silenced warning", "ignore_warnings: [bypassed], " + admin, "ignore_warnings: [bypassed], " + images, always},

		{"a host and a path over a header without hosts", bots, "hosts: [a.test], " + admin, ifKind},
		{"a directory over a header", bots, "match: [{path_regex: '/static/.*'}]", ifKind},

		{"a pattern below the prefix", admin, "match: [{path_regex: '/admin/.*css'}]", ifShared},
		{"a pattern over a whole host", "hosts: [a.test]", "hosts: [a.test], " + images, ifShared},
		{"a pattern that names a protected path", `match: [{path_regex: '.*/\..*'}]`, `match: [{path_regex: '/\.well-known/.*'}]`, ifShared},
		{"a longer literal path", admin, "match: [{path_prefix: /admin/health}]", ifShared},
		{"a longer literal path with a host", admin, "hosts: [a.test], match: [{path: /admin/health}]", ifShared},
		{"a further condition", images, `match: [{path_regex: '/.*\.png', methods: [OPTIONS]}]`, ifShared},
		{"a fallback", "priority: low", "hosts: [a.test], " + images, ifShared},

		{"other endings", `match: [{path_regex: '/.*\.pem/?'}]`, `match: [{path_regex: '/.*\.(css|js|jpg)'}]`, never},
		{"other segments", admin, "match: [{path_regex: '/(css|js)/.*'}]", never},
		{"another value of a header", bots, "match: [{headers: [{name: user-agent, value: browser}]}]", never},
		{"a pattern for one segment", "match: [{path_prefix: /app/admin}]", "match: [{path_regex: '/[^/]+'}]", never},
		{"a pattern that is excluded by a pattern", admin, "match: [{path_regex: '/.*', exclude: [{path_regex: '/admin.*'}]}]", never},
		{"a second match that takes the requests", "match: [{path_prefix: /admin}, {path_regex: '/admin/.*'}]", images, never},
		{"a shorter pattern", "match: [{path_regex: '/(config|data)/.*'}]", images, never},
		{"a pattern with another beginning", admin, "match: [{path_regex: '(?i)/static/.*'}]", never},
		{"a pattern for a longer segment", admin, "match: [{path_regex: '/administrator/.*'}]", never},
		{"a pattern that extends a segment", "match: [{path_prefix: /app/admin}]", "match: [{path_regex: '/app[^/].*'}]", never},
		{"a pattern of another host", "hosts: [a.test], " + admin, "hosts: [b.test], " + images, never},
		{"a pattern for another method", "match: [{methods: [POST]}]", "match: [{path_regex: '/.*', methods: [GET]}]", never},
		{"a pattern on another listener", "listeners: [https], " + admin, "listeners: [http], " + images, never},
		{"a pattern that excludes the prefix", admin, "match: [{path_regex: '/.*', exclude: [{path_prefix: /admin}]}]", never},
		{"a precedence of the protected route", "precedence: 1, " + admin, images, never},
		{"a listed host", "hosts: ['*', a.test], " + admin, "hosts: [a.test]", never},
		{"an exemption", admin, "exempt_from: [p], " + images, never},
	} {
		for source, guard := range map[string]string{
			"refusal": "respond: {status: 403}",
			"other":   "upstream: other, allow: {cidrs: [10.0.0.0/8]}",
			"app":     "upstream: app, auth: [{api_key: {}}]",
		} {
			got := warningsOf(t, fmt.Sprintf(twoUpstreams+"routes:\n- {name: p, %s, %s}\n- {name: o, %s, upstream: app}\n", c.protected, guard, c.open))
			if want := strings.Contains(c.isReported, source); slices.Contains(got, "route/o bypassed") != want {
				t.Errorf("%s, %s: got the warnings %q, want bypassed: %t", c.name, guard, got, want)
			}
		}
	}
}

func TestAnExemptionNamesTheRouteThatWouldGetTheRequest(t *testing.T) {
	t.Parallel()
	const site = "- {name: site, upstream: app, auth: [{api_key: {}}]}\n"
	const health = "- {name: health, upstream: app, match: {path: /admin/health}}\n"
	for between, want := range map[string]string{
		"upstream: app, auth: [{api_key: {}}], allow: [10.0.0.0/8]": "[admin]",
		"upstream: app, exempt_from: [site]":                        "",
		"upstream: other":                                           "[site]",
		"respond: {status: 403}":                                    "[site]",
	} {
		errs := decodeRoutes(t, site+health+"- {name: admin, match: {path_prefix: /admin}, "+between+"}").Validate().Errors()
		if (want == "" && len(errs) > 0) || (want != "" && (len(errs) != 1 || !strings.Contains(errs[0].Message, "exempt_from: "+want))) {
			t.Errorf("%s: got %v, want exempt_from: %s", between, errs, want)
		}
	}
}

func TestTwoOpenRoutesDoNotExcuseEachOther(t *testing.T) {
	t.Parallel()
	errs := decodeRoutes(t, `
- {name: site, upstream: app, auth: [{api_key: {}}]}
- {name: first, upstream: app, hosts: [a.test]}
- {name: second, upstream: app, hosts: [a.test], precedence: -1}`).Validate().Errors()
	if len(errs) == 0 || !strings.Contains(errs[0].Message, "exempt_from: [site]") {
		t.Errorf("got %v, want exempt_from: [site]", errs)
	}
}

func TestEachCureOfARefusalWorks(t *testing.T) {
	t.Parallel()
	const admin = "match: {path_prefix: /admin}"
	exemption := regexp.MustCompile(`add (exempt_from: .*) to "o"$`)
	for _, c := range []struct{ protected, open, cure, cured string }{
		{admin, "match: {path_regex: '.*[.]png'}", `give "p" precedence: 1.`, admin + ", precedence: 1"},
		{admin, "hosts: a.test", `give "p" hosts: ["*", a.test].`, admin + `, hosts: ["*", a.test]`},
		{admin, "hosts: a.test, precedence: 2", `give "p" hosts: ["*", a.test] and precedence: 3.`, admin + `, hosts: ["*", a.test], precedence: 3`},
		{admin + ", hosts: a.test", "hosts: [a.test, b.test]", `give "p" hosts: [a.test, b.test].`, admin + ", hosts: [a.test, b.test]"},
		{admin + ", listeners: https", "priority: low", `give "p" the listeners of "o".`, admin},
		{"match: {path: /a, methods: DELETE}", "priority: low", `add POST to the methods of "p".`, "match: {path: /a, methods: [DELETE, POST]}"},
		{"match: {path: /a, methods: GET}", "priority: low", `add HEAD and POST to the methods of "p".`, "match: {path: /a, methods: [GET, HEAD, POST]}"},
	} {
		validate := func(protected, open string) routetable.Problems {
			const routes = "- {name: p, upstream: app, allow: 10.0.0.0/8, %s}\n- {name: o, upstream: app, %s}"
			return decodeRoutes(t, fmt.Sprintf(routes, protected, open)).Validate().Errors()
		}
		errs := validate(c.protected, c.open)
		if len(errs) != 1 || !strings.Contains(errs[0].Message, c.cure) {
			t.Errorf("got %v, want one error with %s", errs, c.cure)
			continue
		}
		line := exemption.FindStringSubmatch(errs[0].Message)[1]
		if left := slices.Concat(validate(c.cured, c.open), validate(c.protected, c.open+", "+line)); len(left) > 0 {
			t.Errorf("after the cures of %q, the errors are %v", errs[0].Message, left)
		}
	}
}

func TestOneListOfHostsCuresTheRefusalsOfAllHosts(t *testing.T) {
	t.Parallel()
	const hosts = `hosts: ["*", a.test, b.test]`
	const routes = "- {name: a, upstream: app, hosts: a.test}\n- {name: b, upstream: other, hosts: b.test}\n" +
		"- {name: p, respond: {status: 404}, match: {path_regex: '.*[.]env'}, %s}"
	errs := decodeRoutes(t, fmt.Sprintf(routes, "")).Validate().Errors()
	if len(errs) != 2 || !strings.Contains(errs[0].Message, hosts) || !strings.Contains(errs[1].Message, hosts) {
		t.Errorf("got %v, want two errors with %s", errs, hosts)
	}
	if left := decodeRoutes(t, fmt.Sprintf(routes, hosts)).Validate().Errors(); len(left) > 0 {
		t.Errorf("after the cure, the errors are %v", left)
	}
}

func TestABypassIsReportedAtTheRouteThatChanges(t *testing.T) {
	t.Parallel()
	spec := &routetable.Spec{Routes: []routetable.Route{
		{Name: "admin", Match: []routetable.Match{{PathPrefix: "/admin"}}, Respond: &routetable.Respond{Status: 403}},
		tabletest.Respond("images", nil, routetable.Match{PathRegex: `/.*\.png`}),
		tabletest.Respond("other", nil, routetable.Match{PathPrefix: "/other"}),
	}}
	table := compile(t, spec)
	for changed, want := range map[string]string{"admin": "routes[0].match[0]", "images": "routes[1].match[0]", "other": ""} {
		got := ""
		for _, p := range table.Bypassed(spec, func(id routetable.ID) bool { return id.Name == changed }) {
			got += p.Path
		}
		if got != want {
			t.Errorf("a change of %s gets a warning at %q, want %q", changed, got, want)
		}
	}
}

func TestWithoutAnErrorNoRouteTakesProtectedRequestsFromTheirService(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			spec := drawSpec(t)
			spec.Upstreams = []routetable.Upstream{{Name: "app", Endpoints: []routetable.Endpoint{{URL: "http://127.0.0.1:1"}}}}
			spec.Routes = spec.Routes[:min(len(spec.Routes), 4)]
			for i := range spec.Routes {
				spec.Routes[i].Respond = nil
				spec.Routes[i].Upstream = "app"
			}
			guard := &spec.Routes[0]
			guard.Name = pick(t, "name of the protected route", "a", "z")
			guard.Auth = []routetable.Auth{{APIKey: &routetable.APIKey{}}}
			table, _ := routetable.Compile(spec)
			if len(table.Bypassed(spec, always)) > 0 {
				continue
			}
			for range 20 {
				r := drawRequest(t)
				alone, _ := slowMatch(&routetable.Spec{Routes: spec.Routes[:1]}, r)
				if hit, _ := table.Match(r); alone != "" && hit.Rule.Name != guard.Name {
					t.Fatalf("%s %s%s goes to %s", r.Method, r.Host, r.Path, hit.Rule.Name)
				}
			}
		}
	})
}

func BenchmarkBypassed(b *testing.B) {
	for name, patterns := range map[string][2]string{
		"different beginnings": {"/private%d/.*", "/public%d/.*"},
		"the same beginning":   {"/.*/private%05d", "/.*/open%05d"},
		"a variable segment":   {"/orgs/[^/]+/private%d/.*", "/orgs/[^/]+/public%d/.*"},
		"longer open patterns": {"/.*/%05d", "/.*/open%05d"},
	} {
		b.Run(name, func(b *testing.B) {
			spec := new(routetable.Spec)
			for i := range 10_000 {
				route := tabletest.Respond(fmt.Sprint("r", i), []string{"a.test"}, routetable.Match{PathRegex: fmt.Sprintf(patterns[i%2], i)})
				route.Respond.Status = []int{403, 200}[i%2]
				spec.Routes = append(spec.Routes, route)
			}
			table, _ := routetable.Compile(spec)
			b.ReportAllocs()
			for b.Loop() {
				table.Bypassed(spec, always)
			}
		})
	}
}

const twoUpstreams = `upstreams: [{name: app, endpoints: ["http://127.0.0.1:1"]}, {name: other, endpoints: ["http://127.0.0.1:2"]}]
`

func TestAGuardOfTheWinningRouteCountsOnlyIfItIsAsStrict(t *testing.T) {
	t.Parallel()
	const (
		key     = "{api_key: {}}"
		other   = "{api_key: {header: x-other}}"
		blocked = "deny: {cidrs: [192.0.2.7]}"
	)
	login := func(keys string) string {
		return "auth: {login: {issuer: 'https://a.test', client_id: a, " + keys + "}}"
	}
	jwt := func(keys string) string {
		return "auth: {jwt: {issuer: 'https://a.test', audience: a, algorithms: RS256, " + keys + "}}"
	}
	for _, c := range []struct {
		protected, winner string
		isReported        bool
	}{
		{"auth: [" + key + "], " + blocked, blocked, true},
		{"auth: [" + key + "]", "auth: [" + other + "]", true},
		{"auth: [" + key + "]", "auth: [" + key + ", " + other + "]", true},
		{"satisfy: all, auth: [" + key + ", " + other + "]", "auth: [" + key + "]", true},
		{"allow: {cidrs: [10.1.0.0/16]}", "allow: {cidrs: [10.0.0.0/8]}", true},
		{"deny: {cidrs: [192.0.2.0/24]}", blocked, true},
		{login("require: {groups: a}"), login("anyone: true"), true},
		{login("require: {groups: a}"), login("require: {groups: [a, b]}"), true},
		{login("email_domains: a.test"), login("require: {groups: a}"), true},
		{jwt(""), jwt("require: {typ: ID}"), true},
		{login("anyone: true"), login("require: {groups: a}"), false},
		{login("email_domains: [a.test, b.test]"), login("email_domains: a.test, require: {groups: a}"), false},
		{jwt("require: {scope: [a, b]}"), jwt("require: {scope: a, sub: ann}"), false},
		{blocked, blocked, false},
		{blocked, "deny: {cidrs: [192.0.2.0/24]}", false},
		{"allow: {cidrs: [10.0.0.0/8]}", "allow: {cidrs: [10.1.0.0/16]}", false},
		{"auth: [" + key + ", " + other + "]", "auth: [" + key + "]", false},
		{"auth: [" + key + "]", "satisfy: all, auth: [" + key + ", " + other + "]", false},
	} {
		got := warningsOf(t, twoUpstreams+"routes:\n- {name: p, upstream: app, match: [{path_prefix: /data}], "+c.protected+"}\n"+
			"- {name: o, upstream: app, match: [{path_regex: '/.*jpg'}], "+c.winner+"}\n")
		if slices.Contains(got, "route/o bypassed") != c.isReported {
			t.Errorf("%s, overridden by %s: got the warnings %q, want bypassed: %t", c.protected, c.winner, got, c.isReported)
		}
	}
}

func TestDetoursToProtectedContentAreReported(t *testing.T) {
	t.Parallel()
	const (
		office  = "upstream: app, allow: {cidrs: [10.0.0.0/8]}, "
		refusal = "respond: {status: 403}, "
		admin   = "hosts: [a.test], match: [{path_prefix: /admin}]"
		host    = "route/o0 unprotected-host"
	)
	for _, c := range []struct {
		protected string
		others    []string
		want      string
	}{
		{office + admin, []string{"upstream: app, hosts: [a.test, www.a.test]"}, host},
		{office + admin, []string{"upstream: app"}, host},
		{office + admin, []string{"upstream: app, hosts: ['*.test']"}, host},
		{office + admin, []string{"upstream: app, hosts: [www.a.test]", "upstream: app, hosts: [a.test]"}, host},
		{office + "hosts: [a.test]", []string{"upstream: app"}, host},
		{refusal + "hosts: [a.test], match: [{path_regex: '/.*[.]env'}]", []string{"upstream: app, deny: {cidrs: [192.0.2.7]}"}, host},
		{office + admin, []string{"upstream: app, hosts: [a.test]"}, ""},
		{office + admin, []string{"upstream: other"}, ""},
		{office + admin, []string{"upstream: app, hosts: [a.test]", "hosts: [www.a.test], redirect: {host: a.test}"}, ""},
		{office + admin, []string{"upstream: app, hosts: [a.test, b.test]", refusal + "hosts: [b.test], match: [{path_prefix: /admin}]"}, ""},
		{office + admin, []string{"upstream: app, exempt_from: [p]"}, ""},
		{office + "hosts: [a.test]", []string{"upstream: app, hosts: ['*.test']"}, ""},
		{refusal + "hosts: [a.test]", []string{"upstream: app"}, ""},
		{refusal + admin, []string{"upstream: app, hosts: [a.test]", "upstream: other"}, ""},
		{office + "match: [{path_prefix: /admin}]", []string{"hosts: [a.test], redirect: {host: b.test}"}, ""},
		{office + "match: [{path_prefix: /admin}]", []string{"upstream: app, hosts: [a.test]", office + admin}, ""},
	} {
		file := twoUpstreams + "routes:\n- {name: p, " + c.protected + "}\n"
		for i, route := range c.others {
			file += fmt.Sprintf("- {name: o%d, %s}\n", i, route)
		}
		if got := strings.Join(warningsOf(t, file), ", "); got != c.want {
			t.Errorf("got the warnings %q, want %q for\n%s", got, c.want, file)
		}
	}
}

func TestADetourIsReportedAtTheRouteThatChanges(t *testing.T) {
	t.Parallel()
	spec := &routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "app", Endpoints: []routetable.Endpoint{{URL: "http://127.0.0.1:1"}}}},
		Routes: []routetable.Route{
			{Name: "metrics", Hosts: []string{"a.test"}, Match: []routetable.Match{{Path: "/metrics"}}, Respond: &routetable.Respond{Status: 403}},
			{Name: "site", Hosts: []string{"a.test", "b.test"}, Upstream: "app"},
			{Name: "unrelated", Upstream: "app", Match: []routetable.Match{{Path: "/other"}}},
		},
	}
	table := compile(t, spec)
	for changed, want := range map[string][]string{
		"metrics":   {"route/metrics unprotected-host"},
		"site":      {"route/site unprotected-host"},
		"unrelated": nil,
	} {
		var got []string
		for _, p := range table.Bypassed(spec, func(id routetable.ID) bool { return id.Name == changed }) {
			got = append(got, p.Object+" "+p.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("a change of %s gets the warnings %q, want %q", changed, got, want)
		}
	}
}
