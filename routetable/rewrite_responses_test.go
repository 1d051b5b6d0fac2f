package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// proxied returns a route file whose route has an upstream and further keys.
func proxied(keys string) string { return `routes: {name: a, upstream: "a.test:1", ` + keys + `}` }

func TestConditionalHeadersBelongToTheResponsesOfARoute(t *testing.T) {
	t.Parallel()
	const misplaced = "only the response_headers of the route itself"
	for keys, want := range map[string]string{
		`response_headers: {by_status: {statuses: [2xx, 304, 400-403], set: {a: "${request.id}"}, add: {b: "${node.name}"}}}`: "",
		`response_headers: {set_if_absent: {a: "${request.id}"}, by_status: []}`:                                              "",
		`response_headers: {by_status: {set: {a: b}}}`:                                                                        "statuses is missing",
		`response_headers: {by_status: {statuses: []}}`:                                                                       "at least one status",
		`response_headers: {by_status: {statuses: ok}}`:                                                                       "by_status[0].statuses[0]",
		`response_headers: {by_status: {statuses: 200, remove: Content-Encoding}}`:                                            "only for all responses",
		`response_headers: {by_status: {statuses: 200, add: {content-length: 1}}}`:                                            "cannot be changed",
		`response_headers: {by_status: {statuses: 200, set: {a: "${claim.sub}"}}}`:                                            "unknown placeholder",
		`response_headers: {set_if_absent: {Content-Encoding: br}}`:                                                           "only for all responses",
		`request_headers: {set_if_absent: {a: b}}`:                                                                            misplaced,
		`request_headers: {by_status: {statuses: 200}}`:                                                                       misplaced,
		`auth: {forward: {url: "http://a.test", request_headers: {set_if_absent: {a: b}}}}`:                                   misplaced,
		`error_pages: {upstream: a, request_headers: {set_if_absent: {a: b}}}`:                                                misplaced,
	} {
		expectFinding(t, proxied(keys), want)
	}
	expectFinding(t, `routes: {name: a, split: {weight: 1, respond: {status: 200}, response_headers: {set_if_absent: {a: b}}}}`, misplaced)
}

func TestALongLifetimeForEveryStatusGetsAWarning(t *testing.T) {
	t.Parallel()
	const year = `{cache-control: "public, max-age=31536000"}`
	for headers, want := range map[string]string{
		`{add: ` + year + `}`:                                                                           "response_headers.add.cache-control",
		`{set_if_absent: ` + year + `}`:                                                                 "response_headers.set_if_absent.cache-control",
		`{set: {CDN-Cache-Control: S-MaxAge=3601}}`:                                                     "response_headers.set.CDN-Cache-Control",
		`{set: {surrogate-control: 'max-age="86400"'}}`:                                                 "lets caches keep",
		`{set: {cache-control: max-age=3600}}`:                                                          "",
		`{set: {cache-control: "no-cache, max-age=9999"}}`:                                              "",
		`{set: {strict-transport-security: max-age=31536000}}`:                                          "",
		`{by_status: {statuses: [2xx, 3xx], set: ` + year + `}}`:                                        "",
		`{set: ` + year + `, by_status: {statuses: [4xx, 5xx], set: {cache-control: no-store}}}`:        "",
		`{set_if_absent: ` + year + `, by_status: {statuses: 400-599, add: {cache-control: no-store}}}`: "",
	} {
		expectFinding(t, proxied("response_headers: "+headers), want)
	}
	const upstream = `upstreams: {name: u, endpoints: "a.test:1"}` + "\n"
	for keys, want := range map[string]string{
		`respond: {status: 200}, response_headers: {set: ` + year + `}`:                                                     "",
		`split: {upstream: u, weight: 1, response_headers: {set: ` + year + `}}`:                                            "split[0].response_headers.set.cache-control",
		`split: {upstream: u, weight: 1}, response_headers: {set: ` + year + `}`:                                            "lets caches keep",
		`split: {upstream: u, weight: 1, response_headers: {remove: cache-control}}, response_headers: {set: ` + year + `}`: "",
	} {
		expectFinding(t, upstream+`routes: {name: a, `+keys+`}`, want)
	}
}

func TestMistakesInLocationRulesAreNamed(t *testing.T) {
	t.Parallel()
	const form = "expected a path, a URL or a scheme"
	for rule, want := range map[string]string{
		`{from: "http://", to: "${request.scheme}://"}`:                  "",
		`{from: "http://${request.host}:${request.port}", to: /app}`:     "",
		`{from: "//internal/", to: "https://${request.authority}/app/"}`: "",
		`{from: /, to: /app}`:                    "must end in a slash",
		`{from: /, to: "https://"}`:              "can only replace another such scheme",
		`{from: /, to: "//"}`:                    form,
		`{from: /a, to: "https:"}`:               form,
		`{from: /a, to: ""}`:                     form,
		`{from: "~^/(.*)", to: /a}`:              form,
		`{from: /a, to: '/\'}`:                   form,
		`{from: "/a?b", to: /c}`:                 form,
		`{from: /a, to: "/${request.header.x}"}`: "unknown placeholder",
	} {
		expectFinding(t, proxied("response_location: "+rule), want)
	}
	expectFinding(t, `routes: {name: a, redirect: {path: /b}, response_location: {from: /, to: /a/}}`, "has no effect")
	expectFinding(t, `routes: {name: a, files: {dir: /srv}, response_location: {from: /, to: /a/}}`, "cannot be combined with files")
}

func TestAccelRedirectNeedsAnUpstreamWithoutACache(t *testing.T) {
	t.Parallel()
	const key = `accel_redirect: {path_prefix: /a, dir: /srv}`
	expectFinding(t, proxied(key+`, error_pages: {on: 404, body: gone}`), "")
	expectFinding(t, proxied(key+`, cache: {}`), "cannot be combined with cache")
	expectFinding(t, proxied(`accel_redirect: {path_prefix: a, dir: /srv}`), "accel_redirect.path_prefix")
	expectFinding(t, proxied(`accel_redirect: {path_prefix: /a, dir: /srv/..}`), "accel_redirect.dir")
	expectFinding(t, `routes: {name: a, files: {dir: /srv}, `+key+`}`, "needs upstream or split")
}

func TestTheSubdomainNeedsWildcardHostsAndCannotChooseAHost(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{
		`request_headers: {set: {a: "$SUB"}}`,
		`response_headers: {set_if_absent: {a: "$SUB"}}`,
		`response_headers: {by_status: {statuses: 200, add: {a: "$SUB"}}}`,
		`auth: {forward: {url: "http://a.test", request_headers: {set: {a: "$SUB"}}}}`,
		`error_pages: {upstream: a, request_headers: {set: {a: "$SUB"}}}`,
		`rewrite: {path_format: "/$SUB"}`,
		`rewrite: {query: "a=$SUB"}`,
	} {
		keys = strings.ReplaceAll(keys, "$SUB", "${request.subdomain}")
		expectFinding(t, proxied(`hosts: ["*.a.test", "*.b.test"], `+keys), "")
		for _, hosts := range []string{`hosts: ["*.a.test", a.test], `, `hosts: "*", `, ""} {
			expectFinding(t, proxied(hosts+keys), "needs a route with hosts that all begin with")
		}
	}
	expectFinding(t, proxied(`hosts: "*.a.test", rewrite: {host: "${request.subdomain}"}`), "unknown placeholder")
	expectFinding(t, `routes: {name: a, hosts: "*.a.test", files: {dir: "/srv/${request.subdomain}"}}`, "work only in")
}

func TestACheckThatOnlyConnectsHasNoKeysOfARequest(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		``:                       "",
		`port: 81, interval: 5s`: "",
		`statuses: 200`:          "health_check.statuses (upstream/u): needs health_check.path",
		`host: a.test`:           "health_check.host (upstream/u): needs health_check.path",
		`headers: {a: b}`:        "health_check.headers (upstream/u): needs health_check.path",
		`expect: ok`:             "health_check.expect (upstream/u): needs health_check.path",
	} {
		expectFinding(t, `upstreams: {name: u, endpoints: "a.test:1", health_check: {`+keys+`}}`, want)
	}
}

func TestOnlyAnHTTPUpstreamWithoutOnDemandWaitsForARestart(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`retries: {wait: 1m}`:                                      "",
		`retries: {wait: 61s}`:                                     "expected at most 1m",
		`retries: {wait: 1s}, protocol: tcp`:                       "only HTTP upstreams",
		`retries: {wait: 1s}, on_demand: {start: "http://a.test"}`: "cannot be combined with on_demand",
		`retries: {wait: 0s}, on_demand: {start: "http://a.test"}`: "",
	} {
		expectFinding(t, `upstreams: {name: u, endpoints: "a.test:1", `+keys+`}`, want)
	}
	expectFinding(t, proxied(`retries: {wait: 1s}`), "set it on the upstream")
}

func TestCredentialsInConditionalHeadersAreHidden(t *testing.T) {
	t.Parallel()
	text := proxied(`response_headers: {set_if_absent: {x-token: s3cret, x-team: shown},
		by_status: {statuses: 200, set: {x-key: s3cret}, add: {set-cookie: s3cret}}}`)
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(strings.ReplaceAll(text, "\t", " "))})
	if err != nil {
		t.Fatal(err)
	}
	routetable.Hide(&file.Spec.Routes[0], func(string) string { return "name" })
	got, err := routefile.EncodeCompactJSON(file.Spec)
	if err != nil || strings.Contains(string(got), "s3cret") || !strings.Contains(string(got), "shown") {
		t.Errorf("got %s and %v, want only the credentials hidden", got, err)
	}
}
