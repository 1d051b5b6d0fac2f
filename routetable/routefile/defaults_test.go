package routefile_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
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

// otherObjects are the objects to which the sample keys refer.
const otherObjects = `
upstreams: [{name: app, endpoints: "a.test:1"}, {name: other, endpoints: "b.test:1"}]
limits: {name: slow, rate: 10/s, ignore_warnings: unused-limit}
tenants: {name: acme, plan: gold, identify: {header: x-tenant, value: acme}}
`

// sampleActions has the ways in which a route can act. The names of those with an upstream begin with "proxy".
func sampleActions() map[string]string {
	return map[string]string{
		"proxy":              `upstream: app`,
		"proxy by split":     `split: {upstream: app, weight: 1}`,
		"proxy behind files": `files: {dir: /srv, pass_missing: true}, upstream: app`,
		"split of responses": `split: {respond: {status: 200}, weight: 1}`,
		"redirect":           `redirect: {path: /new}`,
		"respond":            `respond: {status: 200}`,
		"files":              `files: {dir: /srv}`,
		"gather":             `gather: {name: a, path: /a}`,
		"rate_limits":        `rate_limits: true, allow: 10.0.0.0/8`,
	}
}

// Which actions inherit a default.
const (
	byAll         = "all"
	byProxies     = "proxies"
	byAllWithBody = "all but redirects"
	byNone        = "none" // the route's own action displaces it
)

// sampleDefaults has a default for every key of a route, after the actions that inherit it.
func sampleDefaults() map[string][]string {
	return map[string][]string{
		byAll: {
			`hosts: a.test`, `match: {path_prefix: /}`, `encoded_slashes: keep`, `upgrade: "off"`, `listeners: https`,
			`tls: "off"`, `tls_ask: "http://a.test/ask", tls: auto`, `limits: slow`, `allow: 10.0.0.0/8`, `deny: 10.1.0.0/16`,
			`priority: low`, `auth: {api_key: {}}`, `satisfy: all, auth: {basic: {file: /users}}`, `tenants: acme`, `plans: gold`,
			`cors: {origins: "*"}`, `max_body: 1MiB`, `error_pages: {on: 503, body: sorry}`, `created: "2026-01-31T12:00:00Z"`,
			`ignore_warnings: duplicate`, `exempt_from: site`, `precedence: 1`, `leading_slashes: merge`, `allow_http: true`,
			`response_headers: {set: {a: b}, set_if_absent: {c: d}, by_status: {statuses: 2xx, set: {e: f}}}`,
			`response_cookies: {secure: true}`, `underscores_in_headers: true`, `webdav_destination: client`,
			`access_log: {skip_successful: true}`,
			`request_headers: {set: {x-forwarded-proto: https}}, auth: {forward: {url: "http://a.test"}}`,
			`request_headers: {remove: x-user}, error_pages: {upstream: other}`,
		},
		byProxies: {
			`rewrite: {host: internal}`, `request_headers: {set: {x-real-ip: "${client.ip}"}}`, `timeouts: {response: 5m}`,
			`retries: {attempts: 3}`, `buffer_body: 1MiB`, `mirror: {upstream: other, percent: 1}`,
			`mirrors: {upstream: other, percent: 1}`, `cache: {}`, `response_location: {from: /, to: /a/}`,
			`accel_redirect: {path_prefix: /a, dir: /srv}`, `error_pages: {source: upstream, body: sorry}`,
		},
		byAllWithBody: {`compress: {}`},
		byNone: {
			`upstream: other`, `split: {upstream: other, weight: 1}`, `redirect: {path: /other}`, `respond: {status: 204}`,
			`files: {dir: /other}`, `gather: {name: b, path: /b}`, `rate_limits: true`,
			`by_model: {model: a, upstreams: other}`,
		},
	}
}

// strictRoute returns the keys of the only route of a file. It fails the test for each error and warning, as
// validate --strict does.
func strictRoute(t *testing.T, defaults, keys string) map[string]any {
	t.Helper()
	text := fmt.Sprintf("%sdefaults: {route: {%s}}\nroutes: {name: a, %s}", otherObjects, defaults, keys)
	file, err := routefile.Decode(nil, routefile.Source{Name: "r.yaml", Data: []byte(text)})
	if err != nil {
		t.Fatalf("the default %s beside %s: %v", defaults, keys, err)
	}
	for _, p := range file.Validate() {
		t.Errorf("the default %s beside %s: %v", defaults, keys, p)
	}
	var route map[string]any
	data, _ := json.Marshal(file.Spec.Routes[0])
	if err := json.Unmarshal(data, &route); err != nil {
		t.Fatal(err)
	}
	return route
}

func TestEveryActionInheritsExactlyTheDefaultsThatItCanUse(t *testing.T) {
	t.Parallel()
	sampled := []string{"name", "cell_upstreams", "plan_upstreams"} // the next test has the maps, which need plans
	sampled = append(sampled, "team")                               // it needs a name with the team's prefix
	for heirs, samples := range sampleDefaults() {
		for _, sample := range samples {
			key, _, _ := strings.Cut(sample, ":")
			sampled = append(sampled, key)
			for name, action := range sampleActions() {
				alone := strictRoute(t, "", action)
				got := strictRoute(t, sample, action)
				inherits := heirs == byAll ||
					(heirs == byProxies && strings.HasPrefix(name, "proxy")) ||
					(heirs == byAllWithBody && name != "redirect")
				if (inherits && got[key] == nil) || (!inherits && !reflect.DeepEqual(got, alone)) {
					t.Errorf("%s with the default %s: got %v, but only %s inherit it", name, sample, got, heirs)
				}
			}
		}
	}
	for f := range reflect.TypeFor[routetable.Route]().Fields() {
		if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); !slices.Contains(sampled, key) {
			t.Errorf("sampleDefaults lacks the key %s", key)
		}
	}
}

func TestOnlyRoutesThatForwardInheritTheUpstreamsOfTenants(t *testing.T) {
	t.Parallel()
	const defaults = `plans: gold, cell_upstreams: {c1: other}, plan_upstreams: {gold: other}`
	actions := sampleActions()
	actions["proxy by the maps alone"] = `cache: {}`
	for name, action := range actions {
		got := strictRoute(t, defaults, action)
		want := strings.HasPrefix(name, "proxy") || name == "split of responses"
		if (got["cell_upstreams"] != nil) != want || (got["plan_upstreams"] != nil) != want {
			t.Errorf("%s: got %v, want the maps to be inherited: %v", name, got, want)
		}
	}
	got := strictRoute(t, `upstream: app, timeouts: {response: 5m}`, `plans: gold, cell_upstreams: {c1: other}`)
	if got["upstream"] == nil || got["timeouts"] == nil {
		t.Errorf("got %v, want the inherited upstream and timeouts beside the map", got)
	}
}

func TestInheritanceFollowsTheMergedRoute(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ defaults, keys, want string }{
		{`upstream: app, cache: {}`, `hosts: a.test`, "cache hosts name upstream"},
		{`upstream: app, cache: {}`, `files: {dir: /srv, pass_missing: true}`, "cache files name upstream"},
		{`files: {dir: /srv, pass_missing: true}`, `upstream: app`, "files name upstream"},
		{`files: {dir: /srv, pass_missing: true}, upstream: app`, `respond: {status: 200}`, "name respond"},
		{`files: {dir: /srv, pass_missing: true}, upstream: app`, `files: {pass_missing: false}`, "files name"},
		{`files: {types: {.a: text/a}}`, `upstream: app`, "name upstream"},
		{`respond: {status: 200}, timeouts: {idle: 1m}`, `hosts: a.test`, "hosts name respond"},
		{`upstream: "http://c.test"`, `respond: {status: 200}`, "name respond"},
		{`upstream: app`, `upstream: "", respond: {status: 200}`, "name respond"},
		{`cache: {}`, `upstream: app, accel_redirect: {path_prefix: /a, dir: /srv}`, "accel_redirect name upstream"},
		{`request_headers: {remove: ssl_client_verify}`, `files: {dir: /srv}, auth: {forward: {url: "http://a.test"}}`, "auth files name request_headers"},
		{`request_headers: {set: {x-real-ip: a}}`, `files: {dir: /srv}, auth: {forward: {url: "http://a.test"}}`, "auth files name"},
		{`error_pages: [{source: upstream, body: a}, {body: b}]`, `respond: {status: 200}`, "error_pages name respond"},
	} {
		if got := strings.Join(slices.Sorted(maps.Keys(strictRoute(t, c.defaults, c.keys))), " "); got != c.want {
			t.Errorf("the default %s beside %s: got the keys %s, want %s", c.defaults, c.keys, got, c.want)
		}
	}
}

func TestOwnKeysAndTCPRoutesKeepTheirErrors(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`files: {dir: /srv}, timeouts: {idle: 1m}`:               "cannot be combined with files",
		`respond: {status: 200}, cache: {}`:                      "needs upstream or split",
		`respond: {status: 200}, upstream: app`:                  "expected only one of",
		`upstream: "tcp://a.test:1", hosts: a, tls: passthrough`: "only HTTP routes can have this key",
	} {
		_, err := readValid(otherObjects + "defaults: {route: {timeouts: {response: 5m}, cache: {}}}\nroutes: {name: a, " + keys + "}")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestARouteDeclinesTheConditionalHeadersThatItRemoves(t *testing.T) {
	t.Parallel()
	route := strictRoute(
		t,
		`response_headers: {set_if_absent: {a: "1", b: "2"}, by_status: {statuses: 2xx, set: {a: "3"}, add: {c: "4"}}}`,
		`upstream: app, response_headers: {remove: A}`,
	)
	const want = "map[by_status:[map[add:map[c:4] statuses:[2xx]]] remove:[A] set_if_absent:map[b:2]]"
	if got := fmt.Sprint(route["response_headers"]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
