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
