package routefile_test

import (
	"strings"
	"testing"
)

func TestTheErrorAboutACommonMistakeNamesTheCure(t *testing.T) {
	t.Parallel()
	const route = "routes:\n  - name: a\n    respond: {status: 200}\n"
	for text, want := range map[string]string{
		route + "    name: b\n":                                    "put a dash before it",
		route + "  name: b\n":                                      "expected a dash",
		route + "name: b\n":                                        "put a dash before it",
		"routes:\n    name: a\n  - name: b\n":                      "its first element needs a dash too",
		route + "    hosts: a.test, b.test\n":                      "as a list in brackets",
		route + "    match: {methods: 'GET, PUT'}\n":               "as a list in brackets",
		"routes: [{name: a, hosts: a.test, b.test}]":               "such as hosts: [a, b]",
		route + "    path: /a\n":                                   "as in match: {path: ...}",
		route + "    auth: api_key\n":                              "write {api_key: {}} instead of api_key",
		route + "    auth: [basic]\n":                              "write {basic: ...} instead of basic",
		route + "    auth:\n      - api_key:\n":                    "write api_key: {} to use the defaults",
		route + "    hosts: [a.test\n":                             "close its [ with ]",
		route + "    hosts: [a.test\n  - name: b\n":                "close its [ with ]",
		route + "    hosts: [a.test\n    limits: [x]\n":            "close its [ with ]",
		route + "owners: {source: s, objects: route/b}":            `expected an object of this file, such as route/shop, got "route/b"`,
		"tenants: [{name: t, identify: {api_key_sha256: }}]":       "write api_key_sha256: []",
		route + "owners: {source: '', objects: route/a}":           "expected the name of a controller",
		route + "owners: {source: s, objects: [route/a, route/a]}": "listed twice",
	} {
		if _, err := readValid(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestACommonGuessAtAKeyGetsTheRightHint(t *testing.T) {
	t.Parallel()
	const (
		route     = "routes:\n  - name: a\n    "
		upstream  = "upstreams:\n  - name: a\n    "
		limit     = "limits: [{name: api, rate: 10/s}]"
		endpoints = "upstreams: [{name: app, endpoints: ["
	)
	for text, want := range map[string]string{
		route + "rate_limit: 10/s":                              limit,
		route + "rate_limits: 10/s":                             limit,
		route + "rate_limits: {rate: 10/s}":                     limit,
		route + "limits: {rate: 10/s}":                          limit,
		route + "limits: [{rate: 10/s}]":                        limit,
		route + "limits: 10/s":                                  limit,
		route + "upstream: ['http://a', 'http://b']":            endpoints,
		route + "upstream: {url: 'http://a'}":                   endpoints,
		route + "endpoints: ['http://a']":                       endpoints,
		route + "health_check: {path: /}":                       "it belongs in an upstream",
		route + "strip_prefix: true":                            "rewrite: {path_prefix: /}",
		route + "proxy_pass: 'http://a'":                        "write upstream: URL",
		route + "host: a.test":                                  `did you mean "hosts"?`,
		route + "match: {hosts: a.test}":                        "it belongs in the route",
		route + "attempts: 3":                                   "as in retries: {attempts: ...}",
		route + "compress: true":                                "write compress: {}",
		route + "cache: on":                                     "write cache: {}",
		route + "compress: false":                               "remove the key",
		route + "request_headers: {set: {a: '${client_ip}'}}":   "write ${client.ip}",
		route + "request_headers: {set: {a: '${tenant_name}'}}": "write ${tenant.name}",
		route + "request_headers: {set: {a: '${remote_host}'}}": "write ${client.ip}",
		upstream + "servers: ['http://a']":                      "write endpoints:",
		upstream + "sticky: {cookie: a}":                        "as in balance: {sticky: ...}",
		upstream + "cors: {}":                                   "it belongs in a route",
		upstream + "circuit_breaker: false":                     "write circuit_breaker: {enabled: false}",
		"limits: [{name: a, requests: 10}]":                     "as in rate: 100/m",
		"routes: []\nlisten: ':80'":                             "the node's settings",
		"routes: []\ntls: auto":                                 "the node's settings",
		"routes: []\ncors: {}":                                  "defaults: {route: {cors: ...}}",
		"routes: []\nrate_limit: 10/s":                          limit,
	} {
		if _, err := readValid(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
