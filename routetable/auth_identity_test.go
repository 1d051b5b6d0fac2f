package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestMistakesInTenantClaimsMetadataAndQueryKeysAreNamed(t *testing.T) {
	const keys = "jwks: /keys, algorithms: ES256, "
	const client = "issuer: 'https://id.test', client_id: c, client_secret: s, anyone: true, "
	metadata := func(audience string) string {
		return "auth: {jwt: {" + keys + "issuer: 'https://id.test', resource_metadata: true, audience: '" + audience + "'}}"
	}
	for _, c := range []struct{ route, want string }{
		{"auth: {jwt: {" + keys + "issuer: i, tenant_claim: org}}", "auth[0].jwt.tenant_claim (route/r): needs plans"},
		{"auth: {login: {" + client + "tenant_claim: org}}", "auth[0].login.tenant_claim (route/r): needs plans"},
		{"auth: {introspect: {" + client + "tenant_claim: org}}", "auth[0].introspect.tenant_claim (route/r): needs plans"},
		{"plans: pro, auth: {jwt: {" + keys + "tenant_claim: org}}", "needs issuer"},
		{"plans: pro, auth: {jwt: {" + keys + "issuer: i, tenant_claim: 'a b'}}", "expected the name of a claim"},
		{"auth: {jwt: {" + keys + "audience: 'https://a.test', resource_metadata: true}}", "needs an issuer that is a URL"},
		{"auth: {introspect: {" + client + "resource_metadata: true}}", "needs an audience"},
		{metadata("api"), "needs an audience"},
		{metadata("https://a.test/mcp?v=1"), "needs an audience"},
		{metadata(`https://a.test/"`), "needs an audience"},
		{metadata("https://a.test/../../login"), "needs an audience"},
		{"hosts: b.test, " + metadata("https://a.test/mcp"), "add that host to hosts"},
		{"auth: {api_key: {query: 'a&b'}}", "api_key.query (route/r): expected the name of a query parameter"},
		{"auth: {api_key: {pass_query: true}}", "api_key.pass_query (route/r): needs query"},
	} {
		text := "routes: [{name: r, upstream: 'http://a', " + c.route + "}]"
		file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: []byte(text)})
		if err == nil {
			err = routetable.Validate(file.Spec)
		}
		if !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %q, want %q", c.route, err, c.want)
		}
	}
}
