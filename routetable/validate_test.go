package routetable_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestValidateFindsEachMistake(t *testing.T) {
	t.Parallel()
	const up = "upstreams: [{name: u, endpoints: [{url: 'http://a'}]}]\n"
	upstream := func(s string) string { return "upstreams: [{name: u, endpoints: [{url: 'http://a'}], " + s + "}]" }
	route := func(s string) string { return up + "routes: [{name: r, upstream: u, " + s + "}]" }
	answer := func(s string) string { return "routes: [{name: r, respond: {status: 200}, " + s + "}]" }
	limit := func(s string) string { return "limits: [{name: l, " + s + "}]" }
	tenant := func(s string) string { return "tenants: [{name: t, " + s + "}]" }
	for _, c := range []struct{ file, want string }{
		{"upstreams: [{name: 'a b', endpoints: [{url: 'http://a'}]}]", "upstreams[0].name (upstream/a b): expected a name"},
		{"upstreams: [{name: u}]", "warning: upstreams[0].endpoints (upstream/u): the upstream has no endpoints"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://a', weight: 0}]}]", "all endpoints have weight 0"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://a'}, {url: 'http://a/'}]}]", "endpoints[1].url (upstream/u): duplicate endpoint http://a/"},
		{"upstreams: [{name: u, endpoints: [{url: 'ftp://a'}]}]", "expected a URL such as http://10.0.1.10:8080"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://a:0'}]}]", "expected a URL such as http://10.0.1.10:8080"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://u:p@a'}]}]", "expected a URL such as http://10.0.1.10:8080"},
		{"upstreams: [{name: u, endpoints: [{url: 'dnssrv+http://_a._tcp.b:80'}]}]", "dnssrv+http://NAME for a name with SRV records"},
		{"upstreams: [{name: u, protocol: h2, endpoints: [{url: 'dnssrv+http://_a._tcp.b'}]}]", "protocol h2 needs an https:// URL"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://a?q'}]}]", "expected a URL such as http://10.0.1.10:8080"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://a', weight: -1}]}]", "weight (upstream/u): expected 0 to 1000000, got -1"},
		{"upstreams: [{name: u, endpoints: [{url: 'http://a', region: 'a b'}]}]", "expected the name of a region"},
		{upstream("protocol: h3"), "expected http1, h2c, h2 or tcp"},
		{upstream("protocol: h2"), "protocol h2 needs an https:// URL"},
		{upstream("balance: {policy: lucky}"), "expected least_request, round_robin"},
		{upstream("balance: {policy: consistent_hash, hash: {path: true, header: x}}"), "got header and path"},
		{upstream("balance: {policy: random, hash: {path: true}}"), "only the policy consistent_hash uses hash"},
		{upstream("balance: {sticky: {cookie: 'a b'}}"), "balance.sticky.cookie (upstream/u): expected the name of a cookie"},
		{upstream("balance: {sticky: {domain: 'a.io; Secure'}}"), "balance.sticky.domain (upstream/u): expected a domain"},
		{upstream("balance: {sticky: {domain: '*.a.io'}}"), "balance.sticky.domain (upstream/u): expected a domain"},
		{upstream("balance: {sticky: {path: shop}}"), "balance.sticky.path (upstream/u): expected a percent-encoded path"},
		{upstream("balance: {sticky: {path: '/a;b'}}"), "balance.sticky.path (upstream/u): expected a percent-encoded path"},
		{upstream("balance: {sticky: {cookie: __Host-a, path: /a}}"), "browsers reject a cookie with the prefix __Host-"},
		{upstream("balance: {sticky: {header: x-session, path: /a}}"), "sticky sessions with header do not use a cookie"},
		{upstream("balance: {sticky: {max_age: 10ms}}"), "expected at least 1s, got 10ms"},
		{upstream("balance: {sticky: {header: 'a b'}}"), "balance.sticky.header (upstream/u)"},
		{upstream("balance: {sticky: {header: x-session, cookie: c}}"), "sticky sessions with header do not use a cookie"},
		{upstream("balance: {sticky: {header: Set-Cookie}}"), "to use a cookie for sticky sessions, remove header"},
		{upstream("balance: {sticky: {header: content-length}}"), "the gateway sets it itself"},
		{upstream("balance: {hash_balance_factor: 125}"), "only the policy consistent_hash uses hash_balance_factor"},
		{upstream("balance: {policy: consistent_hash, hash_balance_factor: 99}"), "balance.hash_balance_factor (upstream/u)"},
		{upstream("balance: {sticky: {same_site: no}}"), "expected lax, strict, none or omit"},
		{upstream("failover: {error_percent: 101}"), "failover.error_percent"},
		{upstream("failover: {error_percent: 20, enabled: false}"), "cannot be combined with enabled: false"},
		{upstream("failover: {error_percent: 20}, balance: {policy: consistent_hash}"), "cannot be combined with the policy"},
		{upstream("failover: {via: tunnel}"), "expected mesh or direct"},
		{upstream("failover: {regions: [a, a]}"), "failover.regions[1] (upstream/u): duplicate region a"},
		{upstream("health_check: {path: healthz}"), "health_check.path (upstream/u): expected a path that begins with /, without // or dot segments and with or without a query, got \"healthz\""},
		{upstream("health_check: {path: '/healthz?a b'}"), "with or without a query, got \"/healthz?a b\""},
		{upstream("health_check: {path: /h, fast_interval: 3s}"), "expected 100ms to the interval, 2s, got 3s"},
		{upstream("health_check: {path: healthz}"), "expected a path that begins with /"},
		{upstream("protocol: h2c, health_check: {path: /h, grpc: {}}"), "expected path or grpc, got both"},
		{upstream("health_check: {grpc: {service: a.B}}"), "needs an upstream with protocol h2c or h2"},
		{upstream("health_check: {path: /h, host: 'http://a'}"), "health_check.host (upstream/u): expected a host with or without a port"},
		{upstream("health_check: {path: /h, headers: {Host: a}}"), "health_check.headers.Host (upstream/u): the Host header is set by health_check.host"},
		{upstream("health_check: {path: /h, headers: {content-length: 1}}"), "content-length cannot be changed"},
		{upstream("health_check: {path: /h, headers: {a: b, A: b}}"), "duplicate header a"},
		{upstream("health_check: {path: /h, statuses: []}"), "health_check.statuses (upstream/u): the list is empty"},
		{upstream("health_check: {path: /h, statuses: [200, 99]}"), "health_check.statuses[1] (upstream/u): expected a status, a class or a range"},
		{upstream("health_check: {path: /h, statuses: [300-200]}"), "expected a status, a class or a range"},
		{upstream("protocol: h2c, health_check: {grpc: {}, statuses: [200]}"), "applies only to HTTP checks with a path"},
		{upstream("tls: {cert: c}"), "expected both cert and key"},
		{upstream("tls: {insecure_skip_verify: true}"), "warning: upstreams[0].tls.insecure_skip_verify (upstream/u): accepts every certificate: an attacker"},
		{upstream("tls: {insecure_skip_verify: true, ca: c}"), "accepts every certificate, so ca and subject_alt_names"},
		{upstream("tls: {subject_alt_names: []}"), "tls.subject_alt_names (upstream/u): the list is empty"},
		{upstream("tls: {subject_alt_names: [a.io, '*.a.io', 'spiffe://a/b', 'a b']}"), "tls.subject_alt_names[3] (upstream/u): expected a host name, an address or a URI"},
		{upstream("tls: {ca: c}"), "warning: upstreams[0].tls (upstream/u): no endpoint has an https:// URL"},
		{route("timeouts: {response: 61s}, retries: {on: [stalled]}"), "warning: routes[0].timeouts.response (route/r): is longer than the request timeout of 1m from upstream u"},
		{upstream("timeouts: {response: 31s, request: 30s}"), "31s for one attempt is longer than the request timeout for all attempts, 30s"},
		{upstream("timeouts: {connect: 2s, response: 1s}"), "2s is longer than the response timeout, 1s"},
		{upstream("retries: {on: [501]}"), "expected connect_failure, reset"},
		{upstream("retries: {on: []}"), "retries.on (upstream/u): the list is empty: add an element, or remove the key"},
		{upstream("retries: {attempts: 11}"), "expected 1 to 10, got 11"},
		{upstream("outlier: {max_ejected_percent: 101}"), "expected 0 to 100, got 101"},
		{upstream("max_connections: -1"), "max_connections (upstream/u): expected 1 to"},

		{"routes: [{name: r}]", "routes[0] (route/r): expected one of upstream, split, redirect, respond, rate_limits, gather, by_model, files, got none"},
		{route("respond: {status: 200}"), "got upstream and respond"},
		{"routes: [{name: r, upstream: u}]", `upstream "u" does not exist`},
		{route("limits: [x]"), `routes[0].limits[0] (route/r): limit "x" does not exist`},
		{route("tenants: [x]"), `routes[0].tenants[0] (route/r): tenant "x" does not exist`},
		{route("tenants: []"), "routes[0].tenants (route/r): the list is empty"},
		{route("mirror: {upstream: v, percent: 1}"), `upstream "v" does not exist`},
		{route("mirror: {upstream: u, percent: 101}"), "expected 0 to 100, got 101"},
		{answer("mirror: {upstream: u, percent: 1}"), "the route sends no requests to an upstream"},
		{route("mirrors: [{upstream: u, percent: 1}, {upstream: v, percent: 101}]"), "mirrors[1].percent (route/r): expected 0 to 100, got 101"},
		{route("mirrors: [{upstream: u, percent: 1}, {upstream: v, percent: 1}]"), `mirrors[1].upstream (route/r): upstream "v" does not exist`},
		{route("mirror: {upstream: u, percent: 1}, mirrors: [{upstream: u, percent: 1}]"), "expected only one of mirror, mirrors"},
		{answer("error_pages: [{on: [200], body: a}]"), "error_pages[0].on[0] (route/r): expected one of 4xx, 5xx, 400, "},
		{answer("error_pages: [{on: [no_route], body: a}]"), `got "no_route"`},
		{answer("error_pages: [{on: [], body: a}]"), "error_pages[0].on (route/r): the list is empty"},
		{answer("error_pages: [{body: a}, {on: [503], body: b}]"), "error_pages[1] (route/r): never used: an earlier page already matches all errors"},
		{answer("error_pages: [{body: a, content_type: html}]"), "expected a media type such as text/html"},
		{answer("error_pages: [{body: " + strings.Repeat("a", 64<<10+1) + "}]"), "expected at most 65536 bytes, got 65537"},
		{up + "routes: [{name: r, split: [{upstream: u, weight: 0}]}]", "split (route/r): all weights are 0"},
		{"routes: [{name: r, split: [{respond: {status: 503}, weight: 1, keep_sessions: true}]}]", "split[0].keep_sessions (route/r): cannot be combined with respond"},
		{up + "routes: [{name: r, split: []}]", "expected at least one above 0"},
		{up + "routes: [{name: r, split: [{upstream: u, weight: 1}, {upstream: u, weight: 2}]}]", "split[1].upstream (route/r): duplicate upstream u"},
		{up + "routes: [{name: r, split: [{upstream: u, weight: 1, request_headers: {set: {host: a}}}]}]", "split[0].request_headers.set.host (route/r): the Host header is set by rewrite.host"},
		{up + "routes: [{name: r, split: [{weight: 1}]}]", "split[0] (route/r): expected one of upstream, respond, got none"},
		{up + "routes: [{name: r, split: [{upstream: u, respond: {status: 500}, weight: 1}]}]", "split[0] (route/r): expected only one of upstream, respond"},
		{up + "routes: [{name: r, split: [{respond: {status: 99}, weight: 1}]}]", "split[0].respond.status (route/r): expected 200 to 599, got 99"},
		{"listeners: [{name: l, address: ':1', http3: {}}]", "http3 (listener/l): HTTP/3 is always encrypted"},
		{"listeners: [{name: l, address: ':1', protocol: tcp, tls: {auto: true}, http3: {}}]", "http3 (listener/l): only HTTPS listeners"},
		{"listeners: [{name: l, address: ':1', tls: {auto: true}, http3: {port: 65536}}]", "http3.port (listener/l)"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], client_cert_required: true}}]", "tls.client_cert_required (listener/l): needs client_ca"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], separate_hosts: ['a.io:80']}}]", "tls.separate_hosts[0] (listener/l): expected"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], host_client_cas: {A.io: ca}}}]", "tls.host_client_cas.A.io (listener/l): expected a host name"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], host_client_cas: {'*': ca}}}]", "* is not allowed here: set the CAs for all other hosts in client_ca"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], host_client_cas: {a.io: ''}}}]", "expected a PEM file or secret"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], client_ca: ca, any_client_cert: true}}]", "tls.any_client_cert (listener/l): cannot be combined"},
		{answer("hosts: ['a.io:80']"), "without port"},
		{answer("hosts: ['a.*.io']"), "expected \"*\""},
		{answer("hosts: [münchen.de]"), "in the form that begins with xn--"},
		{answer("hosts: [a.io, A.io]"), "warning: routes[0].hosts[1]"},
		{answer("match: [{path: a}]"), "match[0].path (route/r): expected a path that begins with /"},
		{answer("match: [{path_prefix: /a//b}]"), "match[0].path_prefix (route/r): expected a path"},
		{answer("match: [{path: /a/../b}]"), "expected a path"},
		{answer("match: [{path: /a%2}]"), "expected a path"},
		{answer("match: [{path: /a, path_prefix: /b}]"), "got path and path_prefix"},
		{answer("match: [{path_prefix: '/a/*'}]"), `warning: routes[0].match[0] (route/r): matches only paths that literally contain "*"`},
		{answer("match: [{path: '/users/{id}/mail'}]"), `contain "{id}"`},
		{answer("match: [{path: '/users/:id'}]"), `contain ":id"`},
		{answer("match: [{path_regex: '('}]"), "not a valid RE2 pattern"},
		{answer("match: [{path_regex: 'a)|(b'}]"), "not a valid RE2 pattern"},
		{answer("match: [{path_regex: '((a{100}){10}){10}'}]"), "not a valid RE2 pattern"},
		{answer("match: [{methods: [get]}]"), "expected GET"},
		{answer("match: [{methods: ['G T']}]"), "expected a method"},
		{answer("match: [{headers: [{name: 'a b', value: c}]}]"), "expected a header name"},
		{answer("match: [{headers: [{name: a, value: c}, {name: A, value: d}]}]"), "only the first one is used"},
		{answer("match: [{query: [{name: a, value: b, ignore_case: true}]}]"), "match[0].query[0].ignore_case (route/r): ignore_case is supported only for headers"},
		{answer("match: [{cookies: [{name: 'a b', value: c}]}]"), "match[0].cookies[0].name (route/r): expected the name of a cookie"},
		{answer("match: [{cookies: [{name: a, value: b, ignore_case: true}]}]"), "match[0].cookies[0].ignore_case (route/r): ignore_case is supported only for headers"},
		{answer("match: [{cookies: [{name: a, value: 'b;c=d'}]}]"), "matches no request: values of cookies have neither semicolons nor spaces"},
		{tenant("identify: {jwt_claim: {name: a, value: b, ignore_case: true}}"), "ignore_case is supported only for headers"},
		{answer("listeners: ['a b']"), "expected the name of a listener"},
		{answer("rewrite: {path: /x}"), "cannot be combined with respond"},
		{route("rewrite: {}"), "expected path, path_prefix, path_template, path_format, query or host"},
		{route("rewrite: {path: /a, path_prefix: /b}"), "got path and path_prefix"},
		{route("match: [{path: /a}], rewrite: {path_prefix: /b}"), "match[0] does not match by path_prefix"},
		{route("match: [{path_prefix: /a}, {path_regex: /c}], rewrite: {path_prefix: /b}"), "warning: routes[0].rewrite.path_prefix (route/r): match[1] does not match by path_prefix"},
		{"routes: [{name: r, match: [{path: /a}], redirect: {path_prefix: /b}}]", "match[0] does not match by path_prefix"},
		{route("rewrite: {host: 'a b'}"), "expected a host"},
		{route("match: [{path_prefix: /a}], rewrite: {path_template: /$1}"), "rewrite.path_template (route/r): needs a match by path_regex"},
		{route("match: [{path_regex: '/(.)'}, {path_regex: '/(..)'}], rewrite: {path_template: /$1}"), "match[1] and match[0] must have the same path_regex"},
		{route("match: [{path_regex: '/(.)/(.)'}], rewrite: {path_template: /$2/$3}"), "$3 refers to group 3, but the number of capture groups in path_regex is 2"},
		{route("match: [{path_regex: '/(.)'}], rewrite: {path_template: /$1, path: /a}"), "got path and path_template"},
		{route("match: [{path_regex: '/(.)'}], rewrite: {path: /$1}"), "warning: routes[0].rewrite.path (route/r): $1 is literal text in path: use path_template"},
		{"routes: [{name: r, redirect: {status: 308}}]", "redirects to the same URL"},
		{"routes: [{name: r, redirect: {scheme: ftp}}]", "expected http or https"},
		{"routes: [{name: r, redirect: {host: a, status: 305}}]", "expected 301, 302"},
		{"routes: [{name: r, redirect: {host: a}, rewrite: {host: b}}]", "cannot be combined with redirect"},
		{answer("request_headers: {set: {Content-Length: 1}}"), "content-length cannot be changed"},
		{answer("request_headers: {set: {host: a}}"), "the Host header is set by rewrite.host"},
		{answer("request_headers: {set: {x: \"a\\nb\"}}"), "without control characters"},
		{answer("response_headers: {remove: ['']}"), "response_headers.remove[0] (route/r): expected a header name"},
		{answer("allow: {cidrs: [10.0.0.0/33]}"), "allow.cidrs[0] (route/r): expected a network"},
		{answer("deny: {cidrs: [10.0.0.1/8]}"), "warning: routes[0].deny.cidrs[0] (route/r): 10.0.0.1/8 has host bits set: it is used as 10.0.0.0/8"},
		{answer("priority: urgent"), "expected critical, high, normal or low"},
		{answer("encoded_slashes: decode"), "expected reject, keep or same_route"},
		{answer("match: [{headers: [{name: a, value_regex: '('}]}]"), "match[0].headers[0].value_regex (route/r): not a valid RE2 pattern"},
		{answer("match: [{query: [{name: a, value: b, value_regex: c}]}]"), "value_regex"},
		{"tenants: [{name: t, identify: {jwt_claim: {name: a, value: b, value_regex: c}}}]", "a claim is compared with an exact value"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], client_crl: crl}}]", "tls.client_crl (listener/l): needs client_ca"},
		{"listeners: [{name: l, address: ':1', tls: {certificates: [{cert: c, key: k}], client_ca: ca, host_client_crls: {a.io: crl}}}]", "needs CAs for \"a.io\" in host_client_cas"},
		{"listeners: [{name: l, address: ':1', tls: {host_certificates: {'*': [{cert: c, key: k}]}}}]", "* is not allowed here: list the certificates for all other hosts in certificates"},
		{answer("error_pages: [{on: [404], body: b}]"), "for the responses of upstreams, set source to upstream or any"},
		{answer("error_pages: [{source: upstream, on: [denied], body: b}]"), "expected a status from 400 to 599"},
		{answer("error_pages: [{source: service, body: b}]"), "expected gateway, upstream or any"},
		{answer("error_pages: [{upstream: pages}]"), "error_pages[0].upstream (route/r): upstream \"pages\" does not exist"},
		{answer("error_pages: [{body: b, use_page_status: true}]"), "need an upstream"},
		{answer("error_pages: [{source: any, body: a}, {source: upstream, body: b}]"), "never used"},
		{answer("created: yesterday"), "routes[0].created (route/r): expected a time such as 2026-01-31T12:00:00Z"},
		{answer("upgrade: none"), "expected any, websocket or off"},
		{answer("auth: [{mtls: {}}], satisfy: both"), "satisfy (route/r): expected any or all"},
		{answer("satisfy: all"), "satisfy (route/r): needs auth"},
		{answer("auth: [{}]"), "expected one of jwt"},
		{answer("auth: [{jwt: {jwks: f, algorithms: [none]}}]"), "expected one of RS256"},
		{answer("auth: [{jwt: {issuer: me, algorithms: [RS256]}}]"), "or an issuer that is a URL"},
		{answer("auth: [{jwt: {issuer: 'https://id.test/.well-known/jwks.json', algorithms: [RS256]}}]"), "write https://id.test"},
		{answer("auth: [{jwt: {jwks: f, ca: ca.pem, algorithms: [RS256]}}]"), "has no server to verify"},
		{answer("auth: [{jwt: {jwks: f, discovery_url: 'https://id.test', algorithms: [RS256]}}]"), "no discovery document is read"},
		{answer("auth: [{forward: {url: /x}}]"), "expected an http:// or https:// URL"},
		{answer("auth: [{forward: {url: \"http://me:secret@h/x\"}}]"), "expected an http:// or https:// URL"},
		{answer("auth: [{forward: {url: 'http://h', login_url: login}}]"), "auth[0].forward.login_url (route/r): expected an http:// or https:// URL, or a path"},
		{answer("auth: [{forward: {url: 'http://h', login_url: //evil.test}}]"), "or a path, got"},
		{answer("auth: [{forward: {url: 'http://h', login_url: '/login?a=b c'}}]"), "or a path, got"},
		{answer("auth: [{forward: {url: 'http://h', login_url: '/login?rd=x'}}]"), "already has the parameter rd"},
		{answer("auth: [{forward: {url: 'http://h', login_parameter: next}}]"), "login_parameter (route/r): needs login_url"},
		{answer("cors: {origins: ['*'], credentials: true}"), "warning: routes[0].cors.origins[0] (route/r): * with credentials lets every web page act"},
		{answer("cors: {origins: [a.io]}"), "expected \"*\" or an origin"},
		{answer("compress: {encodings: [br]}"), "expected zstd or gzip"},
		{"routes: [{name: r, respond: {status: 99}}]", "expected 200 to 599, got 99"},
		{"routes: [{name: r, respond: {status: 204, body: x}}]", "a response with status 204 cannot have a body"},
		{answer("timeouts: {connect: 1s}"), "only upstreams have a connect timeout"},
		{route("retries: {on: [501]}"), "routes[0].retries.on[0] (route/r): expected connect_failure, reset"},
		{route("retries: {budget_percent: 30}"), "only upstreams have a retry budget"},
		{answer("timeouts: {idle: 48h}"), "expected at most 24h, got 48h: write 0s for no limit"},
		{
			"routes: [{name: a, hosts: [x.io], respond: {status: 200}}, {name: b, hosts: [X.io], match: [{path_prefix: /}], respond: {status: 200}}]",
			`warning: routes[1].match[0] (route/b): never gets a request: route "a" gets them all, because its name sorts first. In a running mesh, the older of the two routes wins`,
		},
		{answer("match: [{methods: []}]"), "warning: routes[0].match[0].methods (route/r): the list is empty, so every method matches"},
		{answer("match: [{methods: [TRACE]}]"), "matches no request: the gateway rejects TRACE"},
		{answer("match: [{methods: [purge]}]"), "not in upper case: write PURGE"},
		{answer("match: [{path_regex: 'api/.*'}]"), "matches no request: paths begin with /"},
		{answer("match: [{path_regex: '/find\\?q=.*'}]"), "matches no request"},
		{answer("match: [{headers: [{name: a, value: 'b '}]}]"), "matches no request"},
		{answer("allow: {cidrs: [10.1.0.0/16]}, deny: {cidrs: [10.0.0.0/8]}"), "warning: routes[0].deny (route/r): denies all clients that the route allows"},

		{limit("burst: 5"), "expected rate, concurrency or both"},
		{limit("rate: 0/s"), "rate (limit/l): expected 1 to"},
		{"routes: [{name: r, rate_limits: true}]", "rate_limits (route/r): expected auth or allow"},
		{"routes: [{name: r, rate_limits: true, match: [{path: /}], allow: {cidrs: [10.0.0.0/8]}}]", "warning: routes[0].match (route/r): the route does not match /envoy."},
		{limit("descriptor: {domain: '', entries: [a]}"), "descriptor.domain (limit/l): expected the domain"},
		{limit("descriptor: {domain: d, entries: []}"), "descriptor.entries (limit/l): expected entries such as"},
		{limit("descriptor: {domain: d, entries: ['=a']}"), "descriptor.entries[0] (limit/l): expected KEY or KEY=VALUE"},
		{limit("descriptor: {domain: d, entries: [a], shared: [b]}"), "descriptor.shared[0] (limit/l): expected an element of entries"},
		{limit("descriptor: {domain: d, entries: [a], replaces: [l]}"), "descriptor.replaces[0] (limit/l): a limit cannot replace itself"},
		{limit("descriptor: {domain: d, entries: [a], replaces: [m]}"), `descriptor.replaces[0] (limit/l): there is no limit "m"`},
		{limit("descriptor: {domain: d, entries: [a]}, key: [tenant]"), "key (limit/l): a limit with a descriptor counts by its entries"},
		{limit("descriptor: {domain: d, entries: [a]}, concurrency: 1"), "concurrency (limit/l): Envoy does not report when a request ends, so concurrency cannot be counted"},
		{"limits: [{name: l, descriptor: {domain: d, entries: [a]}}, {name: m, descriptor: {domain: d, entries: [a]}}]", `descriptor (limit/m): limit "l" already has the same descriptor`},
		{limit("descriptor: {domain: d, entries: [a]}") + "\n" + up + "routes: [{name: r, upstream: u, limits: [l]}]", `limits[0] (route/r): limit "l" has a descriptor, so it applies only to calls from Envoy`},
		{limit("rate: 10/m"), "warning: limits[0].rate (limit/l): 10/m without burst allows one request every 6s: a request that arrives sooner gets 429. To allow 10 at once, add burst: 10"},
		{limit("rate: 1/s, burst: 0"), "burst (limit/l): expected 1 to"},
		{limit("concurrency: 1, burst: 1"), "burst needs a rate"},
		{limit("rate: 1/s, key: [cookie]"), "expected tenant, client_ip"},
		{limit("rate: 1/s, key: [none, tenant]"), `"none" cannot be combined with other keys`},
		{limit("rate: 1/s, wait: 1s"), "expected auto or a duration up to 500ms"},
		{limit("rate: 1/s, when_isolated: 2"), "expected open or a number from 0 to 1"},
		{limit("rate: 1/s, scope: zone"), "expected mesh, region or node"},
		{route("tls: always"), "routes[0].tls (route/r): expected auto, off or passthrough, got \"always\""},
		{route("tls: auto"), "routes[0].tls (route/r): automatic certificates need host names: add hosts to the route, or tls_ask for certificates on demand"},
		{route("tls_ask: http://app/allowed"), "routes[0].tls_ask (route/r): has no effect without tls: auto: add that key, or remove tls_ask"},
		{route("tls: auto, tls_ask: /allowed"), `routes[0].tls_ask (route/r): expected a URL such as http://scaler/thumbs/up, got "/allowed"`},
		{route("tls: auto, hosts: [a.example], tls_ask: http://app/"), "routes[0].tls_ask (route/r): has no effect, because exact hosts get their certificates in advance: remove hosts, add a wildcard, or remove tls_ask"},
		{
			"routes: [{name: a, tls: auto, tls_ask: http://a/, respond: {status: 200}}, {name: b, tls: auto, tls_ask: http://b/, match: [{path: /b}], respond: {status: 200}}]",
			`routes[1].tls_ask (route/b): route "a" has another URL for the hosts *: use the same URL, or different wildcards`,
		},
		{route("tls: auto, hosts: [a.example, '*']"), "routes[0].hosts[1] (route/r): expected a host name, because of tls: auto, got \"*\""},
		{route("tls: auto, hosts: [192.0.2.1]"), "expected a host name, because of tls: auto"},

		{tenant("priority: low"), "expected how to recognize requests of the tenant"},
		{tenant("identify: {header: x}"), "expected the value that the header must have"},
		{tenant("identify: {header: x, value: y, mtls_san: z}"), "got header and mtls_san"},
		{tenant("identify: {api_key_sha256: [abc]}"), "64 digits"},
		{
			"tenants: [{name: a, identify: {mtls_san: x}}, {name: b, identify: {mtls_san: x}}]",
			`tenants[1].identify.mtls_san (tenant/b): already identifies tenant "a"`,
		},
	} {
		f, err := routefile.Decode(nil, tabletest.File(c.file))
		if err != nil {
			t.Errorf("%s\n%v", c.file, err)
			continue
		}
		problems := f.Validate()
		if got := problems.Error(); !strings.Contains(got, c.want) {
			t.Errorf("%s\ngot  %s\nwant %s", c.file, got, c.want)
		}
		for _, p := range problems {
			if p.Line == 0 {
				t.Errorf("%s\nno line for %s", c.file, p.Message)
			}
		}
	}
}

func TestAFaultyObjectIsLeftOutAndTheRestServed(t *testing.T) {
	t.Parallel()
	table, problems := routetable.Compile(&routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "bad", Protocol: "gopher"}},
		Routes: []routetable.Route{
			tabletest.Respond("good", nil),
			tabletest.Respond("faulty", nil, routetable.Match{PathRegex: "("}),
			{Name: "dangling", Match: []routetable.Match{{Path: "/x"}}, Upstream: "bad"},
		},
	})
	if n := len(problems.Errors()); n != 2 {
		t.Errorf("got %d errors, want 2: %v", n, problems)
	}
	var got []string
	for _, r := range table.CompiledRoutes() {
		got = append(got, fmt.Sprintf("%s[%d] %s", r.Name, r.Index, r.Broken))
	}
	if want := `dangling[0] upstream "bad" not found|good[1] `; strings.Join(got, "|") != want {
		t.Errorf("got %q, want %q", strings.Join(got, "|"), want)
	}
	if hit, ok := table.Match(get("h", "/x")); !ok || hit.Rule.Name != "dangling" {
		t.Errorf("a broken route lets its requests fall to another")
	}
}
