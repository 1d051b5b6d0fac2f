package routetable_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func compileOneRoute(t *testing.T, route routetable.Route) *routetable.Table {
	t.Helper()
	route.Name = "r"
	table, problems := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{route}})
	if table == nil {
		t.Fatal(problems)
	}
	return table
}

func TestRoutesAndRequestsMayUseEitherSpellingOfACharacter(t *testing.T) {
	for _, c := range []struct {
		match routetable.Match
		paths []string
	}{
		{routetable.Match{PathPrefix: "/R&D"}, []string{"/R&D/x", "/R%26D/x"}},
		{routetable.Match{Path: "/a%3ab"}, []string{"/a:b", "/a%3Ab"}},
		{routetable.Match{PathRegex: "/R%26D/.*"}, []string{"/R&D/x", "/R%26D/x"}},
		{routetable.Match{PathRegex: "/c%2B%2b/a%3[Aa][^%2F]+"}, []string{"/c++/a:b", "/c%2b%2B/a%3ab"}},
		{routetable.Match{PathRegex: "/café?/%c3%a9"}, []string{"/caf%C3%A9/%C3%A9", "/caf/é"}},
		{routetable.Match{PathRegex: `/Team Docs/a\[1\]/x[|]y/{id}`}, []string{"/Team%20Docs/a%5B1%5D/x%7cy/%7Bid%7D", "/Team%20Docs/a[1]/x|y/{id}"}},
		{routetable.Match{PathRegex: `/\Qé %26.\E/\x{e9}\x20{2}\%26`}, []string{"/%C3%A9%20&./%C3%A9%20%20&"}},
		{routetable.Match{PathRegex: `(?i)/(?P<name>\p{Lu}{1,2})[^ ]\.[[:alpha:]]`}, []string{"/ab1.c"}},
	} {
		table := compileOneRoute(t, routetable.Route{Match: []routetable.Match{c.match}, Respond: &routetable.Respond{Status: 200}})
		for _, path := range c.paths {
			target, err := canonical.ParseTarget(nil, []byte(path))
			if _, ok := table.Match(&routetable.Request{Method: []byte("GET"), Path: target.Path}); err != nil || !ok {
				t.Errorf("%+v does not match %s (error: %v)", c.match, path, err)
			}
		}
	}
}

func TestAPatternThatAcceptsEscapesAcceptsTheDecodedCharacters(t *testing.T) {
	for pattern, want := range map[string]bool{
		`/[a-z0-9%.]+`: true, `/[%a-z.]{3,}`: true, `/[\w\%.-]+`: true, `/[#-&a-z.]+`: true, `/([a-z.]|%[0-9A-F]{2})+`: true,
		`/(?:[a-z.]|%[[:xdigit:]][[:xdigit:]])+`: true, `/[a-z]+%..[a-z.]+`: true,
		`/[a-z0-9.]+`: false, `/[^%@+:,]+`: false, `/[^@+:,]+`: false, `/([a-z.]|%2[0F])+`: false, `/\Q[a-z%.]\E+`: false, `/\[a-z%.\]+`: false,
	} {
		table := compileOneRoute(t, routetable.Route{Match: []routetable.Match{{PathRegex: pattern}}, Respond: &routetable.Respond{Status: 200}})
		for _, path := range []string{"/ann%40example.com", "/a%2bb", "/a%3Ab", "/a%2Cb"} {
			target, _ := canonical.ParseTarget(nil, []byte(path))
			if _, got := table.Match(&routetable.Request{Method: []byte("GET"), Path: target.Path}); got != want {
				t.Errorf("%s matches %s: got %t, want %t", pattern, path, got, want)
			}
		}
	}
}

func TestAClassWithAPercentSignKeepsItsPrecedenceAndItsGroups(t *testing.T) {
	table := compile(t, &routetable.Spec{Routes: []routetable.Route{
		tabletest.Respond("short", nil, routetable.Match{PathRegex: "/[a-z%]+"}),
		tabletest.Respond("long", nil, routetable.Match{PathRegex: "/[a-z]+(ing)?"}),
		{Name: "groups", Match: []routetable.Match{{PathRegex: "/([a-z%]+):(.*)"}}, Gather: []routetable.GatheredPart{{Name: "part", Path: "/$1/$2"}}},
	}})
	if hit, _ := table.Match(&routetable.Request{Method: []byte("GET"), Path: []byte("/word")}); hit.Rule.Name != "long" {
		t.Errorf("the route %s wins, want the pattern with more characters", hit.Rule.Name)
	}
	for path, want := range map[string]string{"/a:b:c": "/a/b:c", "/a%40b:c": "/a%40b/c"} {
		if got, _ := table.CompiledRoute("groups").GatherTargets()([]byte(path)); !slices.Equal(got, []string{want}) {
			t.Errorf("%s has the parts %q, want %s", path, got, want)
		}
	}
}

func TestAPathParameterReachesNoPathThatIsKeptFromTheUpstream(t *testing.T) {
	const (
		site   = "- {name: site, upstream: app, match: [{path_prefix: /, exclude: [{path_prefix: /manager}]}]}\n"
		images = "- {name: images, upstream: app, match: [{path_regex: '/img/[a-z%.]+[.]png'}]}\n"
	)
	for _, c := range []struct{ routes, path, want string }{
		{site, "/manager;x/html", "rejected"},
		{site, "/manager%0A", "rejected"},
		{site, "/cart;x", "served"},
		{site + "- {name: rest, respond: {status: 200}}", "/manager;x/html", "rejected"},
		{site + "- {name: rest, upstream: other}", "/manager;x/html", "handed over"},
		{site + "- {name: rest, upstream: other, match: [{path_prefix: /manager}]}", "/manager;x/html", "handed over"},
		{site + "- {name: rest, upstream: app}", "/manager;x/html", "served"},
		{site + "- {name: styles, upstream: app, match: [{path_regex: '/.*css'}]}", "/manager/html;css", "rejected"},
		{images, "/img/a.jsp;.png", "rejected"},
		{images, "/img/a.png;b.png", "served"},
	} {
		decoded, err := routefile.Decode(nil, tabletest.File(twoUpstreams+"routes:\n"+c.routes))
		if err != nil {
			t.Fatal(err)
		}
		table := compile(t, decoded.Spec)
		r := &routetable.Request{Method: []byte("GET"), Path: []byte(c.path)}
		hit, _ := table.Match(r)
		got := "served"
		if path, canHandOver := table.ProtectedPath(r, hit.Rule); canHandOver {
			got = "handed over"
		} else if path != nil {
			got = "rejected"
		}
		if got != c.want {
			t.Errorf("%s is %s, want %s, with\n%s", c.path, got, c.want, c.routes)
		}
	}
}

func TestEscapedDelimitersReachTheUpstream(t *testing.T) {
	target, err := canonical.ParseTarget(nil, []byte("/x/../a%3bb"))
	if err != nil || string(target.Path) != "/a;b" || string(target.Sent) != "/a%3Bb" {
		t.Errorf("the path is matched as %s and sent as %s (error: %v), want /a;b and /a%%3Bb", target.Path, target.Sent, err)
	}
	table := compileOneRoute(t, routetable.Route{
		Match:  []routetable.Match{{PathRegex: "/R&D/(.*):(.*)"}},
		Gather: []routetable.GatheredPart{{Name: "part", Path: "/%241/$1?q=$2"}},
	})
	got, _ := table.CompiledRoute("r").GatherTargets()([]byte("/R%26D/a%3Bb;c%3Ad%26e"))
	if want := []string{"/%241/a%3Bb;c?q=d%26e"}; !slices.Equal(got, want) {
		t.Errorf("the parts are %q, want %q", got, want)
	}
}

func TestAClassWithAnEscapedCharacterGetsAWarning(t *testing.T) {
	for pattern, want := range map[string]int{"/caf[eé]/.*": 1, "/[a-z ]+": 1, "/caf(e|é)/.*": 0, "/[^ ]+": 0, `/\[a b\].*`: 0, "/a[ ]b.*": 0} {
		route := routetable.Route{Name: "r", Match: []routetable.Match{{PathRegex: pattern}}, Respond: &routetable.Respond{Status: 200}}
		if _, problems := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{route}}); len(problems) != want {
			t.Errorf("%s has the problems %v, want %d", pattern, problems, want)
		}
	}
}

func TestIgnoredPartsOfAPathDoNotLeadPastAProtectedRoute(t *testing.T) {
	table, problems := routetable.Compile(&routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "app", Endpoints: []routetable.Endpoint{{URL: "http://127.0.0.1:1"}}}},
		Routes: []routetable.Route{
			{Name: "open", Upstream: "app"},
			{Name: "shop", Upstream: "app", Match: []routetable.Match{{PathPrefix: "/shop"}}},
			{Name: "staff", Upstream: "app", Match: []routetable.Match{{PathPrefix: "/staff"}}, Auth: []routetable.Auth{{APIKey: &routetable.APIKey{}}}},
			{Name: "deliberate", Upstream: "app", Match: []routetable.Match{{Path: "/admin;public"}}},
			{Name: "closed", Respond: &routetable.Respond{Status: 403}, Match: []routetable.Match{{PathPrefix: "/admin"}, {PathRegex: `/.*\.pem`}}},
		},
	})
	if table == nil {
		t.Fatal(problems)
	}
	type reading struct {
		path        string
		canHandOver bool
	}
	for path, want := range map[string]reading{
		"/admin;x/users": {"/admin/users", false}, "/;x/admin": {"/admin", false}, "/key.pem;x": {"/key.pem", false},
		"/admin%0A": {"/admin", false}, "/admin;jsessionid=1": {"/admin", false},
		"/staff;jsessionid=A1.node1": {"/staff", true}, "/staff;q=a%20b/x;n=2": {"/staff/x", true}, "/staff%0A": {"/staff", false}, "/staff;a%2Fb": {"/staff", false},
		"/page;jsessionid=1": {}, "/shop;jsessionid=1": {}, "/staff/x;jsessionid=1": {}, "/admin;public": {}, "/page%0A": {},
	} {
		r := &routetable.Request{Method: []byte("GET"), Path: []byte(path)}
		hit, _ := table.Match(r)
		if got, canHandOver := table.ProtectedPath(r, hit.Rule); (reading{string(got), canHandOver}) != want {
			t.Errorf("%s is read as %q (handed over: %t), want %+v", path, got, canHandOver, want)
		}
	}
}

func TestAPathParameterNeverSkipsAGuard(t *testing.T) {
	const (
		key    = "auth: [{api_key: {}}]"
		office = "allow: {cidrs: [10.0.0.0/8]}"
		file   = `upstreams: [{name: app, endpoints: ["http://127.0.0.1:1"]}]
limits: [{name: strict, rate: 1/m}, {name: loose, rate: 100/s}]
routes:
- {name: site, upstream: app, %s}
- {name: shop, upstream: app, match: [{path_prefix: /shop}], %s}
`
	)
	for _, c := range []struct{ site, shop, want string }{
		{key, key, "site"},
		{office, office, "site"},
		{key + ", " + office, key, "site"},
		{"", key, "shop"},
		{office, key + ", " + office, "shop"},
		{office, key, "rejected"},
		{key, office, "rejected"},
		{key, "auth: [{api_key: {header: x-other}}]", "rejected"},
		{office, "allow: {cidrs: [192.0.2.0/24]}", "rejected"},
		{"deny: {cidrs: [192.0.2.0/24]}", key, "rejected"},
		{"", "limits: [strict]", "shop"},
		{"limits: [loose]", "limits: [strict]", "shop"},
		{"limits: [loose]", key, "shop"},
		{"limits: [loose, strict]", "limits: [strict]", "site"},
		{key, "limits: [strict]", "rejected"},
	} {
		decoded, err := routefile.Decode(nil, tabletest.File(fmt.Sprintf(file, c.site, c.shop)))
		if err != nil {
			t.Fatal(err)
		}
		table := compile(t, decoded.Spec)
		r := &routetable.Request{Method: []byte("GET"), Path: []byte("/shop;jsessionid=1")}
		got := "site"
		if path, canHandOver := table.ProtectedPath(r, table.CompiledRoute("site")); canHandOver {
			got = "shop"
		} else if path != nil {
			got = "rejected"
		}
		if got != c.want {
			t.Errorf("site with %q, shop with %q: got %s, want %s", c.site, c.shop, got, c.want)
		}
	}
}
