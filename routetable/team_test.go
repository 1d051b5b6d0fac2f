package routetable_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/tabletest"
)

const twoTeams = `
teams:
- name: orders
  areas:
  - {hosts: api.test, path_prefixes: /v1/orders, auth: {api_key: {}}, plans: [pro, max], allow: 10.0.0.0/8, limits: shared}
  - {hosts: api.test, path_prefixes: /v1/orders/health, exempt_from: team/orders}
  - {hosts: api.test, path_prefixes: /shop}
  addresses: [10.1.0.0/16, "*.orders.internal"]
  uses: [upstream/app, secret/ca, endpoint-set/pods]
- name: cart
  areas: {hosts: api.test, path_prefixes: /shop/cart}
  uses: upstream/app
`

// teamFile returns a route file with twoTeams, the upstreams app and private, the limit shared, and further objects.
func teamFile(routes, upstreams, limits string) string {
	return twoTeams + "routes: [" + routes + "]\n" +
		`upstreams: [{name: app, endpoints: "a.test:1"}, {name: private, endpoints: "b.test:1"}, ` + upstreams + "]\n" +
		"limits: [{name: shared, rate: 100/s}, " + limits + "]\n"
}

// teamRoute returns a route of the team that its name begins with.
func teamRoute(name, keys string) string {
	team, _, _ := strings.Cut(name, ".")
	return fmt.Sprintf("{name: %s, team: %s, hosts: api.test, upstream: app, %s},", name, team, keys)
}

// answerOf returns the name of the route that serves a path of api.test, or a status.
func answerOf(table *routetable.Table, path string) string {
	r := get("api.test", path)
	if hit, ok := table.Match(r); ok && hit.Rule.Broken != "" {
		return "503"
	}
	return servedBy(table, *r)
}

func expectAnswers(t *testing.T, table *routetable.Table, want map[string]string) {
	t.Helper()
	for path, answer := range want {
		if got := answerOf(table, path); got != answer {
			t.Errorf("%s: got %s, want %s", path, got, answer)
		}
	}
}

func storedTable(t *testing.T, text string) *routetable.Table {
	t.Helper()
	table, _ := routetable.Compile(specOf(t, text))
	return table
}

const catchAll = "{name: site, upstream: app},"

func TestAPatternGetsNoRequestOfAnotherTeam(t *testing.T) {
	t.Parallel()
	wide := teamRoute("orders.shop", `match: {path_regex: "/shop/.*"}, precedence: 1000000`)
	table := compile(t, specOf(t, teamFile(wide+teamRoute("cart.all", "match: {path_prefix: /shop/cart}"), "", "")))
	expectAnswers(t, table, map[string]string{
		"/shop/hats":      "orders.shop",
		"/shop/carts":     "orders.shop",
		"/shop/cart":      "cart.all",
		"/shop/cart/1":    "cart.all",
		"/shop/CART":      "404",
		"/shop/cart.json": "404",
	})
}

func TestAnAreaWithoutRoutesKeepsEverySpellingFromACatchAll(t *testing.T) {
	t.Parallel()
	own := "{name: schema, match: {path: /v1/orders.xsd}, upstream: app},"
	table := compile(t, specOf(t, teamFile(catchAll+own, "", "")))
	want := map[string]string{"/v1/orders.xsd": "schema", "/v1/ordersx": "site", "/v1": "site", "/v2/orders.json": "site"}
	for path := range strings.FieldsSeq(`/v1/orders /v1/orders/ /v1/orders/7 /V1/orders;x /v1;a/Orders/7 /v1/orders.json
		/v1/orders.json.gz /v1/orders%0A /v1%2Forders /index.php/v1/orders /index.phpv1/orders.json /a/..;/v1/orders
		/v1/orders.aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.b/ /v1/orders.XSD`) {
		want[path] = "404"
		if team := table.TeamAt(get("api.test", path)); team != "orders" {
			t.Errorf("%s is in the area of %q", path, team)
		}
	}
	expectAnswers(t, table, want)
	if team := table.TeamAt(get("other.test", "/v1/orders")); team != "" {
		t.Errorf("another host is in the area of %q", team)
	}
}

func TestTheHostDecidesBetweenAreasBeforeThePrefix(t *testing.T) {
	t.Parallel()
	table := compile(t, specOf(t, `teams:
- {name: exact, areas: {hosts: a.x.test}}
- {name: wild, areas: {hosts: "*.x.test", path_prefixes: [/a, /Mixed]}}
- {name: any, areas: {path_prefixes: [/a/b, /a.json]}}`))
	for request, want := range map[string]string{
		"a.x.test /a/b": "exact", "b.x.test /a/b": "wild", "x.test /a/b": "any", "x.test /a": "",
		"b.x.test /mixed": "wild", "b.x.test /a.xml": "wild", "b.x.test /a.json": "any",
	} {
		host, path, _ := strings.Cut(request, " ")
		if got := table.TeamAt(get(host, path)); got != want {
			t.Errorf("%s: got the team %q, want %q", request, got, want)
		}
	}
}

func TestOnlyOperatorsRoutesWithAPrecedenceReachIntoAnArea(t *testing.T) {
	t.Parallel()
	spec := specOf(t, teamFile(teamRoute("orders.shop", "match: {path_prefix: /shop}, precedence: 9")+`
		{name: block, match: {path_prefix: /shop/admin}, precedence: 1, respond: {status: 403}},
		{name: exact, hosts: api.test, match: {path: /shop/a}, upstream: app},
		{name: generated, hosts: api.test, match: {path: /shop/b}, precedence: 99, upstream: app},`[1:], "", ""))
	objects := spec.Objects()
	slices.SortFunc(objects.Routes, func(a, b *routetable.Route) int { return cmp.Compare(a.Name, b.Name) })
	slices.Reverse(objects.Teams)
	objects.ProgramOf = func(id routetable.ID) string { return map[string]string{"generated": "docker"}[id.Name] }
	expectAnswers(t, new(routetable.Table).Recompile(objects, crdt.Stamp{}, ""), map[string]string{
		"/shop/admin":      "block",
		"/shop/ADMIN":      "400",
		"/shop/admin;x":    "400",
		"/shop/admin.json": "400",
		"/shop/a":          "orders.shop",
		"/shop/b":          "orders.shop",
		"/shop/..;/secret": "404",
	})
}

func TestARouteServesNothingOutsideItsHome(t *testing.T) {
	t.Parallel()
	api := teamRoute("orders.api", "match: {path_prefix: /v1/orders}")
	expectAnswers(t, compile(t, specOf(t, teamFile(api, "", ""))),
		map[string]string{"/v1/orders/7": "orders.api", "/v1/orders/health": "503"})

	spec := specOf(t, teamFile(api+teamRoute("orders.health", "match: {path: /v1/orders/health}"), "", ""))
	if errs := routetable.ValidateFirst(spec, 10).Errors(); errs != nil {
		t.Error(errs)
	}
	expectAnswers(t, compile(t, spec), map[string]string{"/v1/orders/health": "orders.health"})
}

func TestARouteAddsToTheGuardsOfItsArea(t *testing.T) {
	t.Parallel()
	keys := "match: {path_prefix: /v1/orders}, auth: {mtls: {}}, plans: pro, deny: 10.9.0.0/16, limits: orders.own"
	table := compile(t, specOf(t, teamFile(teamRoute("orders.api", keys), "", "{name: orders.own, team: orders, rate: 9/s}")))
	r := table.CompiledRoute("orders.api")
	got := fmt.Sprintln(r.Auth[0].Method(), r.Auth[1].Method(), r.Spec.Satisfy, r.Allow, r.Deny, r.Plans, r.Spec.Limits)
	if want := "api_key mtls all [10.0.0.0/8] [10.9.0.0/16] [pro] [orders.own shared]\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	if len(r.Written().Auth) != 1 || r.Written().Allow != nil {
		t.Errorf("the stored route has changed: %+v", r.Written())
	}
}

func TestAnObjectThatBreaksARuleIsRefusedAndNotServed(t *testing.T) {
	t.Parallel()
	const in = "match: {path_prefix: /v1/orders}, "
	const jwt = in + "auth: {jwt: {algorithms: RS256, audience: a, "
	route := func(keys string) string { return teamFile(teamRoute("orders.api", keys), "", "") }
	upstream := func(keys string) string {
		user := strings.Replace(teamRoute("orders.api", in), "app", "orders.app", 1)
		return teamFile(user, "{name: orders.app, team: orders, "+keys+"}", "")
	}
	limit := func(keys string) string {
		return teamFile(teamRoute("orders.api", in+"limits: orders.l"), "", "{name: orders.l, team: orders, "+keys+"}")
	}
	for _, c := range [][2]string{
		{route(`match: {path_regex: "/v1/[a-z]+"}`), "are: api.test/v1/orders, api.test/v1/orders/health, api.test/shop"},
		{route("match: [{path: /v1/orders}, {path: /shop}]"), "no single area"},
		{strings.Replace(route(in), "hosts: api.test, upstream", "upstream", 1), "without hosts"},
		{strings.Replace(route(in), "name: orders.api", "name: api", 1), "write orders.api"},
		{route(in + "mirror: {upstream: private, percent: 1}"), "upstream/private is not in uses"},
		{route(in + "mirror: {upstream: missing, percent: 1}"), "upstream/missing is not in uses"},
		{route(in + "limits: shared"), "limit/shared is not in uses"},
		{route(in + "listeners: https"), "from its area"},
		{route(in + "allow_http: true"), "from its area"},
		{route(in + "files: {dir: /etc, pass_missing: true}"), "cannot set this key"},
		{route(in + "error_pages: {file: /etc/motd}"), "files of the nodes"},
		{route(in + "priority: high"), "normal or low"},
		{route(in + "allow: 0.0.0.0/0"), "only narrow"},
		{route(in + "plans: free"), "only narrow"},
		{route(in + "auth: [{mtls: {}}, {api_key: {header: a}}]"), "alternatives"},
		{route(in + "auth: {api_key: {query: page}}"), "from its area"},
		{route(in + "auth: {basic: {file: /etc/users}}"), "files of the nodes"},
		{route(in + "auth: {basic: {file: secret:users}}"), "secret/users is not in uses"},
		{route(in + `auth: {forward: {url: "http://auth.test/"}}`), "auth.test is not in addresses"},
		{route(jwt + `issuer: "https://id.test"}}`), "id.test is not in addresses"},
		{route(jwt + `issuer: "https://a.orders.internal", tenant_claim: org}}, plans: pro`), "from its area"},
		{route(in + `auth: {introspect: {issuer: "https://a.orders.internal", client_id: a, client_secret: secret:ca,
			anyone: true, audience: a}}`), "must be a secret of the team"},
		{upstream(`endpoints: "10.2.0.1:80"`), "10.2.0.1 is not in addresses"},
		{upstream(`endpoints: "orders.internal:80"`), "not in addresses"},
		{upstream(`endpoints: "unix:/run/a.sock"`), "unix sockets"},
		{upstream(`endpoints: "set+http://other"`), "endpoint-set/other is not in uses"},
		{upstream(`endpoints: "https://10.1.0.1", tls: {ca: /etc/ca.pem}`), "files of the nodes"},
		{upstream(`endpoints: "10.1.0.1:80", on_demand: {start: "http://h.test", stop: "http://10.1.0.2"}`), "h.test"},
		{limit("rate: 9/month"), "monthly rate"},
	} {
		spec := specOf(t, strings.ReplaceAll(c[0], "\n\t\t\t", " "))
		errs := routetable.Validate(spec).Errors()
		if len(errs) != 1 || !strings.Contains(errs[0].Message, c[1]) {
			t.Errorf("got %v, want one error with %q, for %s", errs, c[1], c[0][len(twoTeams):])
			continue
		}
		table, _ := routetable.Compile(spec)
		if got := answerOf(table, "/v1/orders"); got != "503" || table.CompiledUpstream("orders.app") != nil {
			t.Errorf("%s: got %s, want 503 and no upstream", c[1], got)
		}
	}
	allowed := upstream(`endpoints: ["https://10.1.0.1", "https://a.orders.internal", "set+https://pods"], tls: {ca: secret:ca}`)
	expectAnswers(t, compile(t, specOf(t, allowed)), map[string]string{"/v1/orders": "orders.api"})
}

func TestARouteMayRelyOnTheIdentityThatItsAreaVerifies(t *testing.T) {
	t.Parallel()
	for prefix, wantErrors := range map[string]int{"/v1/orders": 0, "/shop": 1} {
		text := teamFile(teamRoute("orders.api", "plan_upstreams: {pro: app}, match: {path: "+prefix+"}"), "", "")
		if errs := routetable.Validate(specOf(t, text)).Errors(); len(errs) != wantErrors {
			t.Errorf("%s: got %v, want %d errors", prefix, errs, wantErrors)
		}
	}
}

func TestABadDeclarationIsRefused(t *testing.T) {
	t.Parallel()
	const guarded = "{name: a, areas: {path_prefixes: /a, allow: 10.0.0.0/8}}, "
	const keyed = "\nroutes: {name: r, auth: {api_key: {}}, respond: {status: 200}, "
	for text, want := range map[string]string{
		"{name: a.b}":                                                                   "teams[0].name (team/a.b): expected up to 63 characters without a dot",
		"{name: a, uses: users}":                                                        "teams[0].uses[0] (team/a): expected upstream/NAME",
		`{name: a, addresses: "a.test:80"}`:                                             "teams[0].addresses[0] (team/a): expected a network",
		"{name: a, areas: {path_prefixes: a}}":                                          "teams[0].areas[0].path_prefixes[0] (team/a): ",
		"{name: a, areas: {path_prefixes: []}}":                                         "teams[0].areas[0].path_prefixes (team/a): ",
		"{name: a, areas: {limits: gone}}":                                              `teams[0].areas[0].limits[0] (team/a): limit "gone" does not exist`,
		"{name: a, areas: {tls: passthrough}}":                                          "cannot carry TCP",
		"[" + guarded + "{name: b, areas: {path_prefixes: /a/}}]":                       "*/a is also in areas[0] of the team b",
		"[" + guarded + "{name: b, areas: {path_prefixes: /a/b}}]":                      "add exempt_from: [team/a] to the area [bypassed]",
		"[" + guarded + "{name: b, areas: {hosts: b.test}}]":                            "takes b.test/a without the allow list",
		"[" + guarded + "{name: b, areas: {path_prefixes: /a/b, exempt_from: team/a}}]": "",
		"[" + guarded + "{name: b, areas: {path_prefixes: /a/b, allow: 10.1.0.0/16}}]":  "",

		"{name: a, areas: {path_prefixes: /a}}" + keyed + "}":                              `without the auth of route "r"`,
		"{name: a, areas: {path_prefixes: /a}}" + keyed + `match: {path_regex: ".*x"}}`:    "[bypassed]",
		"{name: a, areas: {path_prefixes: /a}}" + keyed + "match: {path: /ab}}":            "",
		"{name: a, areas: {path_prefixes: /a}}" + keyed + "precedence: 1}":                 "",
		"{name: a, areas: {path_prefixes: /a, exempt_from: r}}" + keyed + "}":              "",
		"{name: a, areas: {path_prefixes: /a, auth: {api_key: {}}}}" + keyed + "}":         "",
		"{name: a, areas: {path_prefixes: /a}}\nroutes: {name: r, respond: {status: 404}}": "",
	} {
		got := routetable.ValidateFirst(specOf(t, "teams: "+text), 10).Errors().Error()
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestContestedAreasAndRemovedTeamsServeNothing(t *testing.T) {
	t.Parallel()
	text := teamFile(catchAll+teamRoute("cart.all", "match: {path_prefix: /shop}"), "", "")
	expectAnswers(t, storedTable(t, strings.Replace(text, "/shop/cart", "/shop", 1)), map[string]string{"/shop": "503"})
	expectAnswers(t, storedTable(t, text[len(twoTeams):]), map[string]string{"/shop": "site"})
}

func TestAreasStandForTheirTeamsRoutesAndHideTheirSecrets(t *testing.T) {
	t.Parallel()
	spec := specOf(t, `
teams: {name: a, areas: {hosts: "*.a.test", tls: auto, auth: {forward: {url: "http://auth.test/?key=hush"}}}}
routes: {name: a.r, team: a, hosts: x.a.test, respond: {status: 200}}`)
	if declared := compile(t, spec).DeclaredRoutes(); len(declared) != 1 || declared[0].Spec.Hosts[0] != "*.a.test" {
		t.Errorf("got %v, want only the area", declared)
	}
	routetable.Hide(&spec.Teams[0], func(string) string { return "x" })
	if got := spec.Teams[0].Areas[0].Auth[0].Forward.URL; strings.Contains(got, "hush") {
		t.Errorf("got %s", got)
	}
}

// Each step replaces one route or one declaration. The recompiled table must answer like a new one, a team must not
// matter outside its areas, and a team's route must have the guard of the request's area.
func TestNoChangeByATeamReachesBeyondItsAreas(t *testing.T) {
	t.Parallel()
	prefixes := []string{"/", "/a", "/a/b", "/b", "/A", "/a.json"}
	paths := slices.Concat(prefixes, []string{"/a/B", "/a;x/b", "/b.json", "/b/..;/a", "/c", "/a/b.php/c"})
	teams := []string{"p", "q", "r"}
	rapid.Check(t, func(t *rapid.T) {
		draw := func(values ...string) string { return rapid.SampledFrom(values).Draw(t, "") }
		upstream := &routetable.Upstream{Name: "app", Endpoints: []routetable.Endpoint{{URL: "http://a.test"}}}
		stored := map[string]routetable.Object{"": upstream}
		objects := func(without string) (all routetable.Objects) {
			for _, name := range slices.Sorted(maps.Keys(stored)) {
				if without == "" || routetable.TeamOf(stored[name]) != without {
					all.Add(stored[name])
				}
			}
			return all
		}
		table := new(routetable.Table)
		for range 10 {
			name := draw(teams...)
			if draw("team", "route", "route") == "team" {
				team := &routetable.Team{Name: name, Uses: []string{draw("upstream/app", "upstream/app", "upstream/x")}}
				for range 2 {
					team.Areas = append(team.Areas, routetable.Area{
						Hosts:        []string{draw("api.test", "*")},
						PathPrefixes: []string{draw(prefixes...)},
						Plans:        []string{name},
					})
				}
				stored[name] = team
			} else {
				r := &routetable.Route{Team: draw(name, name, ""), Upstream: "app", Hosts: []string{draw("api.test", "*")}}
				r.Name = cmp.Or(r.Team, "op") + draw(".1", ".2")
				r.Match = []routetable.Match{{PathPrefix: draw(prefixes...)}}
				r.Precedence = new(rapid.IntRange(-1, 1).Draw(t, ""))
				if draw("open", "guarded") == "guarded" {
					r.Deny = &routetable.CIDRs{CIDRs: []string{"10.0.0.0/8"}}
				}
				stored[r.Name] = r
			}
			table = table.Recompile(objects(""), crdt.Stamp{}, "")
			afresh := new(routetable.Table).Recompile(objects(""), crdt.Stamp{}, "")
			without := table.Recompile(objects(name), crdt.Stamp{}, "")
			for _, path := range paths {
				got, owner := answerOf(table, path), table.TeamAt(get("api.test", path))
				if want := answerOf(afresh, path); got != want {
					t.Fatalf("%s: got %s, but a new table has %s", path, got, want)
				}
				if other := answerOf(without, path); owner != name && got != other {
					t.Fatalf("%s of %q: got %s, but %s without the routes of %s", path, owner, got, other, name)
				}
				if r := table.CompiledRoute(got); r != nil && r.Spec.Team != "" && !slices.Equal(r.Plans, []string{owner}) {
					t.Fatalf("%s of %q: %s has the plans %v", path, owner, got, r.Plans)
				}
			}
		}
	})
}

// reviewedKeys lists the nested keys that take text, and so could name a file, a secret, an address or another object.
const reviewedKeys = "testdata/team-keys.txt"

func TestEveryKeyIsClassifiedForTeams(t *testing.T) {
	t.Parallel()
	nested := map[string]bool{}
	for _, kind := range []string{routetable.KindRoute, routetable.KindUpstream, routetable.KindLimit} {
		for f := range reflect.TypeOf(routetable.NewObject(kind)).Elem().Fields() {
			switch routetable.TeamUseOf(kind, keyOf(f)) {
			case 0:
				t.Errorf("teams cannot use the key %s of a %s: classify it in keys.go or team_keys.go", keyOf(f), kind)
			case routetable.TeamSets:
				addTextKeys(nested, f.Type)
			}
		}
	}
	listed, err := os.ReadFile(reviewedKeys)
	if err != nil {
		t.Fatal(err)
	}
	for key := range strings.FieldsSeq(string(listed)) {
		if !nested[key] {
			t.Errorf("%s does not exist: remove it from %s", key, reviewedKeys)
		}
		delete(nested, key)
	}
	for _, key := range slices.Sorted(maps.Keys(nested)) {
		t.Errorf("teams can set %s: check it in team_rules.go if it names anything, and list it in %s", key, reviewedKeys)
	}
}

// addTextKeys adds the keys that take text in the blocks below typ, each as TYPE.KEY.
func addTextKeys(keys map[string]bool, typ reflect.Type) {
	if _, block := valueType(typ); block != nil {
		for f := range block.Fields() {
			if kind, _ := valueType(f.Type); strings.Contains(kind, "string") {
				keys[block.Name()+"."+keyOf(f)] = true
			}
			addTextKeys(keys, f.Type)
		}
	}
}

// BenchmarkChangeOfOneTeam replaces a route in a table whose teams have 25 routes each.
func BenchmarkChangeOfOneTeam(b *testing.B) {
	for _, size := range []int{5, 200} {
		for _, hasTeams := range []bool{true, false} {
			b.Run(fmt.Sprintf("services=%d/teams=%t", size, hasTeams), func(b *testing.B) {
				objects := tabletest.Services(size, hasTeams, "http://10.0.0.1").Objects()
				table := new(routetable.Table).Recompile(objects, crdt.Stamp{}, "")
				for b.Loop() {
					objects.Routes[0] = new(*objects.Routes[0])
					table = table.Recompile(objects, crdt.Stamp{}, "")
				}
			})
		}
	}
}

func TestATeamsAuthCannotSetTheHeaderThatItsAreaCounts(t *testing.T) {
	t.Parallel()
	const file = `
limits: {name: per-user, key: "header:X-User", rate: 10/s}
teams: {name: a, addresses: auth.test, areas: {path_prefixes: /a, limits: per-user}}
routes:
- name: a.all
  team: a
  match: {path: /a}
  auth: {forward: {url: "http://auth.test", copy_headers: %s}}
  respond: {status: 200}`
	for header, isRefused := range map[string]bool{"x-USER": true, "x-role": false} {
		_, problems := routetable.Compile(specOf(t, fmt.Sprintf(file, header)))
		if errs := problems.Errors(); (len(errs) > 0) != isRefused ||
			(isRefused && !strings.Contains(errs[0].Message, "per-user")) {
			t.Errorf("%s: got %v", header, errs)
		}
	}
}

func TestALaterChangeOfALimitStopsTheRouteThatSetsItsHeader(t *testing.T) {
	t.Parallel()
	const file = `
limits: {name: per-user, key: "header:%s", rate: 10/s}
teams: {name: a, addresses: auth.test, areas: {limits: per-user}}
routes: {name: a.all, team: a, auth: {forward: {url: "http://auth.test", copy_headers: x-user}}, respond: {status: 200}}`
	for header, want := range map[string]string{"x-org": "a.all", "x-user": "503"} {
		expectAnswers(t, storedTable(t, fmt.Sprintf(file, header)), map[string]string{"/": want})
	}
}

func TestAnAreaCannotOpenASpellingOfAGuardedArea(t *testing.T) {
	t.Parallel()
	const file = `
teams: [{name: a, areas: {path_prefixes: /pay, allow: 10.0.0.0/8}}, {name: b, areas: {path_prefixes: %s}}]`
	for area, want := range map[string]bool{
		"/PAY": true, "/Pay/x": true, "/pay.json": true, "/payments": false, "/": false, "/PAY, exempt_from: team/a": false,
	} {
		problems := storedTable(t, fmt.Sprintf(file, area)).OpenAreas()
		if got := fmt.Sprint(problems); strings.Contains(got, "without the allow") != want {
			t.Errorf("%s: got %s", area, got)
		}
	}
}
