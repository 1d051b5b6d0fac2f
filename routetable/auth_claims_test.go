package routetable_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// problemsIn returns the errors and warnings of a route file, as one text.
func problemsIn(t *testing.T, text string) string {
	t.Helper()
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, p := range routetable.Validate(file.Spec) {
		all = append(all, p.Error())
	}
	return strings.Join(all, "\n")
}

func TestClaimsAndPatternsAreValidated(t *testing.T) {
	t.Parallel()
	const jwt = "auth: [{jwt: {jwks: /keys.json, issuer: i, audience: a, algorithms: [ES256]}}], "
	for route, want := range map[string]string{
		jwt + "limits: [user], request_headers: {set: {x-a: '${claim.cognito:groups}'}}": "",
		jwt + "response_headers: {set: {x-a: '${claim.sub}'}}":                           "unknown placeholder ${claim.sub}",
		jwt + "request_headers: {set: {x-a: '${claim.}'}}":                               "unknown placeholder ${claim.}",
		"request_headers: {add: {x-a: '${claim.sub}'}}":                                  "${claim.sub} is always empty",
		"limits: [user]": "its users share one count",

		"match: [{path_regex: '^/(emoji|packs)'}]":   "must match the whole path",
		"match: [{path_regex: '(?i)^/api(/|$)'}]":    "must match the whole path",
		`match: [{path_regex: '^/price\$'}]`:         "must match the whole path",
		"match: [{path_regex: '^/(emoji|packs)$'}]":  "",
		"match: [{path_regex: '^/packs(/.*)?'}]":     "",
		"match: [{path_regex: '/orders/[0-9]+'}]":    "",
		"cors: {origins: ['*'], credentials: FALSE}": "",
		"cors: {origins: ['*'], credentials: True}":  "with credentials",
		"cors: {origins: ['*'], credentials: tRUE}":  "expected true or false",
	} {
		got := problemsIn(t, "upstreams: [{name: u, endpoints: ['http://a', 'http://b']}]\nlimits: [{name: user, rate: 5/s, key: ['claim:sub']}]\n"+
			"routes: [{name: r, upstream: u, "+route+"}]")
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", route, got, want)
		}
	}
}

func TestAnOlderNodeCannotTakeAClaimForText(t *testing.T) {
	t.Parallel()
	route := &routetable.Route{Name: "r", Upstream: "u", RequestHeaders: &routetable.HeaderOps{Set: map[string]string{"x-a": "${claim.cognito:groups}"}}}
	stored, err := routetable.StoredJSON(route)
	if err != nil || !bytes.Contains(stored, []byte(`"wrapped_route"`)) {
		t.Errorf("got %s and %v, want a key that version 0.3.0 does not know", stored, err)
	}
}
