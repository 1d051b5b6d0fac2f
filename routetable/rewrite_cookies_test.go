package routetable_test

import (
	"strings"
	"testing"
)

func TestMistakesInCookieRulesAndSharedSecretsAreNamed(t *testing.T) {
	t.Parallel()
	const secret, public = `{jwt: {secret: "secret:a", algorithms: HS256}}`, `{jwt: {jwks: /keys, algorithms: ES256}}`
	for _, c := range []struct{ keys, want string }{
		{`response_cookies: {name: a}`, "expected at least one of"},
		{`response_cookies: {name: "~", secure: true}`, "Without name, the rule applies to all cookies"},
		{`response_cookies: {path: {to: "/; Secure"}}`, "without spaces or semicolons"},
		{`response_cookies: {domain: {to: "a.test:80"}}`, "a host name without a port"},
		{`response_cookies: {same_site: none, secure: false}`, "browsers reject"},
		{`auth: {jwt: {jwks: /keys, algorithms: HS256}}`, "HS256 needs a shared secret"},
		{`auth: {jwt: {secret: /key, algorithms: RS256}}`, "RS256 needs public keys"},
		{`auth: {jwt: {secret: /key, jwks: /keys, algorithms: HS256}}`, "cannot be combined with jwks"},
		{`auth: {jwt: {secret: pasted-value, algorithms: HS256}}`, "meshgw secret put"},
		{`satisfy: all, auth: [` + secret + `, ` + public + `]`, "no client is admitted"},
	} {
		if got := findingsIn(`routes: {name: a, respond: {status: 200}, ` + c.keys + `}`); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.keys, got, c.want)
		}
	}
}
