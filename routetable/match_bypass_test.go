package routetable_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/tabletest"
)

func always(routetable.ID) bool { return true }

func TestAnOpenRouteThatBypassesAProtectedRouteIsReported(t *testing.T) {
	t.Parallel()
	const (
		admin  = "match: [{path_prefix: /admin}]"
		images = `match: [{path_regex: '/.*\.png'}]`
		bots   = "match: [{headers: [{name: user-agent, value: bot}]}]"
	)
	for _, c := range []struct {
		name, protected, open string
		isReported            bool
	}{
		{"a pattern over a prefix", admin, images, true},
		{"a pattern below the prefix", admin, "match: [{path_regex: '/admin/.*css'}]", true},
		{"a class with a slash", "match: [{path_prefix: /app/admin}]", "match: [{path_regex: '/app[^x].*'}]", true},
		{"a pattern in any case", admin, "match: [{path_regex: '(?i)/ADMIN/.*'}]", true},
		{"a pattern over a whole host", "hosts: [a.test]", "hosts: [a.test], " + images, true},
		{"a longer pattern", "match: [{path_regex: '/(a|b)/.*'}]", `match: [{path_regex: '/.*\.(css|js|png)'}]`, true},
		{"a host over a prefix without hosts", admin, "hosts: [a.test]", true},
		{"a host over a precedence without hosts", "precedence: 9, " + admin, "hosts: [a.test]", true},
		{"a host and a path over a header without hosts", bots, "hosts: [a.test], " + admin, true},
		{"one host that is not listed", "hosts: ['*', a.test], " + admin, "hosts: [a.test, b.test]", true},

		{"a pattern that goes on after a script", `match: [{path_regex: '/.*\.php(/.*)?'}]`, `match: [{path_regex: '/.*\.(css|js|png|jpg)'}]`, true},
		{"a directory over a kind of file", `match: [{path_regex: '/.*\.php'}]`, "match: [{path_regex: '/uploads/.*'}]", true},
		{"a directory over a header", "hosts: [a.test], " + bots, "hosts: [a.test], match: [{path_regex: '/static/.*'}]", true},

		{"other endings", `match: [{path_regex: '/.*\.pem/?'}]`, `match: [{path_regex: '/.*\.(css|js|jpg)'}]`, false},
		{"other segments", admin, "match: [{path_regex: '/(css|js)/.*'}]", false},
		{"a pattern for one segment", "match: [{path_prefix: /app/admin}]", "match: [{path_regex: '/[^/]+'}]", false},
		{"a pattern that is excluded by a pattern", admin, "match: [{path_regex: '/.*', exclude: [{path_regex: '/admin.*'}]}]", false},
		{"a second match that takes the requests", "match: [{path_prefix: /admin}, {path_regex: '/admin/.*'}]", images, false},
		{"a pattern that names a longer path", admin, "match: [{path_regex: '/admin/(css|js)/.*'}]", false},
		{"a pattern that names a protected path", `match: [{path_regex: '.*/\..*'}]`, `match: [{path_regex: '/\.well-known/.*'}]`, false},
		{"a shorter pattern", "match: [{path_regex: '/(config|data)/.*'}]", images, false},
		{"a pattern with another beginning", admin, "match: [{path_regex: '(?i)/static/.*'}]", false},
		{"a pattern for a longer segment", admin, "match: [{path_regex: '/administrator/.*'}]", false},
		{"a pattern that extends a segment", "match: [{path_prefix: /app/admin}]", "match: [{path_regex: '/app[^/].*'}]", false},
		{"a pattern of another host", "hosts: [a.test], " + admin, "hosts: [b.test], " + images, false},
		{"a pattern without hosts", "hosts: [a.test], " + admin, images, false},
		{"a pattern for another method", "match: [{methods: [POST]}]", "match: [{path_regex: '/.*', methods: [GET]}]", false},
		{"a pattern on another listener", "listeners: [https], " + admin, "listeners: [http], " + images, false},
		{"a pattern that excludes the prefix", admin, "match: [{path_regex: '/.*', exclude: [{path_prefix: /admin}]}]", false},
		{"a longer literal path", admin, "match: [{path_prefix: /admin/health}]", false},
		{"a longer literal path with a host", admin, "hosts: [a.test], match: [{path: /admin/health}]", false},
		{"an exact host below a wildcard", "hosts: ['*.test'], " + admin, "hosts: [a.test], " + images, false},
		{"a further condition", images, `match: [{path_regex: '/.*\.png', methods: [OPTIONS]}]`, false},
		{"a precedence of the protected route", "precedence: 1, " + admin, images, false},
		{"a precedence of the open route", admin, "precedence: 1, " + images, false},
		{"a listed host", "hosts: ['*', a.test], " + admin, "hosts: [a.test]", false},
		{"a fallback", "priority: low", "hosts: [a.test], " + images, false},
		{"a silent protected route", "ignore_warnings: [bypassed], " + admin, images, false},
		{"a silent open route", admin, "ignore_warnings: [bypassed], " + images, false},
	} {
		for _, guard := range []string{
			"respond: {status: 403}",
			"respond: {status: 200}, allow: {cidrs: [10.0.0.0/8]}",
			"respond: {status: 200}, auth: [{api_key: {}}]",
		} {
			got := warningsOf(t, fmt.Sprintf("routes:\n- {name: p, %s, %s}\n- {name: o, %s, respond: {status: 200}}\n", c.protected, guard, c.open))
			if slices.Contains(got, "route/p bypassed") != c.isReported {
				t.Errorf("%s, %s: got the warnings %q, want bypassed: %t", c.name, guard, got, c.isReported)
			}
		}
	}
}

func TestTheWarningAboutAnUnanchoredPatternNamesAnUnintendedPath(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]string{
		`.*(/app)?/api.*`: "such as /x/api, because its path_regex begins with .*",
		`.*?/api`:         "such as /x/api, because its path_regex begins with .*",
		`.*\.css`:         "such as /.css, because its path_regex is tried first",
		`(/app)?/api.*`:   "",
	} {
		spec := &routetable.Spec{Routes: []routetable.Route{
			{Name: "site", Hosts: []string{"a.test"}, Respond: &routetable.Respond{Status: 403}},
			tabletest.Respond("open", []string{"a.test"}, routetable.Match{PathRegex: pattern}),
		}}
		got := ""
		for _, p := range compile(t, spec).Bypassed(spec, always) {
			got += p.Message
		}
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got the warning %q, want %q", pattern, got, want)
		}
	}
}

func TestANotFoundResponseForAWholeHostIsAFallback(t *testing.T) {
	t.Parallel()
	for match, isReported := range map[string]bool{
		"":                                 false,
		"match: [{path_prefix: /}], ":      false,
		"match: [{path_prefix: /items}], ": true,
		"match: [{methods: [DELETE]}], ":   true,
	} {
		got := warningsOf(t, "routes:\n- {name: p, hosts: [a.test], "+match+"respond: {status: 404}}\n"+
			"- {name: o, hosts: [a.test], match: [{path_regex: '/items/[0-9]+'}], respond: {status: 200}}\n")
		if slices.Contains(got, "route/p bypassed") != isReported {
			t.Errorf("%q: got the warnings %q, want bypassed: %t", match, got, isReported)
		}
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

// winner is the match of a route that fits a request best.
type winner struct {
	route *routetable.Route
	host  string
	match routetable.Match
}

// fitting returns every combination of a host and a match of a route that fits a request, the best first.
func fitting(route *routetable.Route, r *routetable.Request) (all []winner) {
	hosts, matches := route.Hosts, route.Match
	if len(hosts) == 0 {
		hosts = []string{"*"}
	}
	if len(matches) == 0 {
		matches = []routetable.Match{{}}
	}
	score := func(w winner) []int {
		score, _, _ := slowScore(w.host, nil, w.match, r)
		return score
	}
	for _, host := range hosts {
		for _, m := range matches {
			if _, _, ok := slowScore(host, nil, m, r); ok {
				all = append(all, winner{route, host, m})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b winner) int { return slices.Compare(score(b), score(a)) })
	return all
}

// isDeliberate reports whether the manual lists the reason for which an open route wins as an exception.
func isDeliberate(open, protected winner) bool {
	precedence := func(w winner) int { return *cmp.Or(w.route.Precedence, new(0)) }
	o, p := open.match, protected.match
	isFallback := len(protected.route.Match) == 0 && !slices.ContainsFunc(protected.route.Hosts, func(h string) bool { return h != "*" })
	hasSamePath := o.Path == p.Path && o.PathRegex == p.PathRegex && strings.TrimSuffix(o.PathPrefix, "/") == strings.TrimSuffix(p.PathPrefix, "/")
	hasCondition := len(o.Methods)+len(o.Headers)+len(o.Query)+len(o.Exclude) > 0
	isLongerLiteral := o.Path != "" || (o.PathRegex == "" && p.Path+p.PathRegex == "" && len(strings.TrimSuffix(o.PathPrefix, "/")) > len(strings.TrimSuffix(p.PathPrefix, "/")))
	fixed := func(m routetable.Match) string {
		return strings.TrimRight(m.Path+m.PathPrefix+strings.Replace(m.PathRegex, "[ab]+", "", 1), ".*/")
	}
	namesPaths := o.PathRegex == "/[ab]" || (o.PathRegex != "" && len(p.Methods)+len(p.Headers)+len(p.Query) == 0 && len(fixed(o)) > len(fixed(p))+1)
	switch {
	case namesPaths, isFallback, precedence(open) > precedence(protected), isLongerLiteral, hasSamePath && hasCondition:
		return true
	case open.host != protected.host:
		return protected.host != "*"
	}
	return o.PathRegex == "" && hasSamePath // the routes are tied, which the warning shadowed reports
}

func TestWithoutAWarningOnlyDeliberateExceptionsAreOpen(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			spec := drawSpec(t)
			spec.Routes = spec.Routes[:min(len(spec.Routes), 3)]
			spec.Routes[0].Respond.Status = 403
			spec.Routes[0].Name = pick(t, "name of the protected route", "a", "z")
			table, _ := routetable.Compile(spec)
			if len(table.Bypassed(spec, always)) > 0 {
				continue
			}
			for range 20 {
				r := drawRequest(t)
				protected := fitting(&spec.Routes[0], r)
				hit, _ := table.Match(r)
				if len(protected) == 0 || hit.Rule.Respond.Status == 403 {
					continue
				}
				if open := fitting(hit.Rule.Spec, r)[0]; !isDeliberate(open, protected[0]) {
					t.Fatalf("%s %s%s goes to %+v instead of %+v", r.Method, r.Host, r.Path, open, protected[0])
				}
			}
		}
	})
}

func BenchmarkBypassed(b *testing.B) {
	for name, patterns := range map[string][2]string{
		"different beginnings": {"/private%d/.*", "/public%d/.*"},
		"the same beginning":   {"/.*/private%05d", "/.*/open%05d"},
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

func TestAnExactPathOfAPHPScriptIsReported(t *testing.T) {
	t.Parallel()
	const file = `upstreams: [{name: app, endpoints: ["http://127.0.0.1:1"]}]
routes:
- {name: p, respond: {status: 404}, %s}
- {name: o, upstream: app, %s}
`
	const script = "match: [{path: /setup.php}]"
	for _, c := range []struct {
		protected, open string
		isReported      bool
	}{
		{script, "", true},
		{"hosts: [a.test], " + script, "hosts: [a.test]", true},
		{"hosts: ['*.test'], " + script, "hosts: ['*.test']", true},
		{"match: [{path_prefix: /setup.php}]", "", false},
		{"match: [{path: /setup}]", "", false},
		{script, "match: [{path_prefix: /shop}]", false},
		{script, "match: [{headers: [{name: x-beta, value: a}]}]", false},
		{script, "ignore_warnings: [bypassed]", false},
	} {
		got := warningsOf(t, fmt.Sprintf(file, c.protected, c.open))
		if slices.Contains(got, "route/p bypassed") != c.isReported {
			t.Errorf("%s beside %q: got the warnings %q, want bypassed: %t", c.protected, c.open, got, c.isReported)
		}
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
		{blocked, blocked, false},
		{blocked, "deny: {cidrs: [192.0.2.0/24]}", false},
		{"allow: {cidrs: [10.0.0.0/8]}", "allow: {cidrs: [10.1.0.0/16]}", false},
		{"auth: [" + key + ", " + other + "]", "auth: [" + key + "]", false},
		{"auth: [" + key + "]", "satisfy: all, auth: [" + key + ", " + other + "]", false},
	} {
		got := warningsOf(t, twoUpstreams+"routes:\n- {name: p, upstream: app, match: [{path_prefix: /data}], "+c.protected+"}\n"+
			"- {name: o, upstream: app, match: [{path_regex: '/.*jpg'}], "+c.winner+"}\n")
		if slices.Contains(got, "route/p bypassed") != c.isReported {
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
		metrics = "match: [{path: /metrics}]"
		host    = "route/p unprotected-host"
		slash   = "route/p trailing-slash"
	)
	for _, c := range []struct {
		protected string
		others    []string
		want      string
	}{
		{office + admin, []string{"upstream: app, hosts: [a.test, www.a.test]"}, host},
		{office + admin, []string{"upstream: app"}, host},
		{office + admin, []string{"upstream: app, hosts: ['*.test']"}, host},
		{office + admin, []string{"upstream: app, hosts: [a.test]", "upstream: app, hosts: [www.a.test]"}, host},
		{office + "hosts: [a.test]", []string{"upstream: app"}, host},
		{refusal + "hosts: [a.test], match: [{path_regex: '/.*[.]env'}]", []string{"upstream: app, deny: {cidrs: [192.0.2.7]}"}, host},
		{office + admin, []string{"upstream: app, hosts: [a.test]"}, ""},
		{office + admin, []string{"upstream: other"}, ""},
		{office + admin, []string{"upstream: app, hosts: [a.test]", "hosts: [www.a.test], redirect: {host: a.test}"}, ""},
		{office + admin, []string{"upstream: app, hosts: [a.test, b.test]", refusal + "hosts: [b.test], match: [{path_prefix: /admin}]"}, ""},
		{office + admin, []string{"upstream: app, ignore_warnings: [unprotected-host]"}, ""},
		{office + "hosts: [a.test]", []string{"upstream: app, hosts: ['*.test']"}, ""},
		{refusal + "hosts: [a.test]", []string{"upstream: app"}, ""},
		{refusal + admin, []string{"upstream: app, hosts: [a.test]", "upstream: other"}, ""},
		{office + "match: [{path_prefix: /admin}]", []string{"hosts: [a.test], redirect: {host: b.test}"}, ""},
		{office + "match: [{path_prefix: /admin}]", []string{"upstream: app, hosts: [a.test]", office + admin}, ""},

		{office + metrics, []string{"upstream: app"}, slash},
		{refusal + metrics, []string{"upstream: app"}, slash},
		{office + "match: [{path: /metrics/}]", []string{"upstream: app"}, slash},
		{office + metrics, []string{"upstream: other"}, ""},
		{office + "match: [{path: /metrics}, {path: /metrics/}]", []string{"upstream: app"}, ""},
		{office + metrics, []string{"upstream: app, match: [{path: /metrics/}]"}, ""},
		{office + metrics, []string{office + "priority: low"}, ""},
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
		"metrics":   {"route/metrics trailing-slash", "route/metrics unprotected-host"},
		"site":      {"route/site trailing-slash", "route/site unprotected-host"},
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
