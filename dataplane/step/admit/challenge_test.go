package admit_test

import (
	"net/http"
	"slices"
	"testing"
)

func TestOnlyAMissingScopeGetsInsufficientScope(t *testing.T) {
	p := startPlatform(t, `
defaults: {route: {upstream: api}}
routes:
  - {name: jwt, auth: {jwt: {`+signed+`, require: {scope: [write, admin], role: [staff]}}}}
  - {name: scp, match: {path: /scp}, auth: {jwt: {`+signed+`, require: {scp: [write]}}}}
  - {name: odd, match: {path: /odd}, auth: {jwt: {`+signed+`, require: {scope: ["a\"\r\nb"]}}}}
  - name: opaque
    match: {path: /opaque}
    auth: {introspect: {issuer: "${PROVIDER}", client_id: site, client_secret: s, require: {scope: [write]}}}`)
	const challenge = `Bearer realm="meshgw", error="insufficient_scope"`
	for _, c := range []struct{ target, header, want string }{
		{"/", p.token(claims{"scope": "read", "role": "staff"}), challenge + `, scope="write"`},
		{"/", p.token(claims{"role": "staff"}), challenge + `, scope="write"`},
		{"/", p.token(claims{"scope": "read admin"}), ""},
		{"/", p.token(claims{"scope": "read"}), ""},
		{"/scp", p.token(claims{"scp": []string{"read"}}), challenge + `, scope="write"`},
		{"/odd", p.token(claims{}), challenge},
		{"/opaque", "Authorization: Bearer opaque-ann", challenge + `, scope="write"`},
	} {
		if got := p.expect(403, "denied", c.target, c.header).Header.Get("www-authenticate"); got != c.want {
			t.Errorf("%s: got the challenge %q, want %q", c.target, got, c.want)
		}
	}
	if got := p.Get("/").Header.Get("www-authenticate"); got != `Bearer realm="meshgw"` {
		t.Errorf("without a token, got the challenge %q", got)
	}
}

const metadataPath = "/.well-known/oauth-protected-resource"

const resourceRoutes = `
defaults: {route: {upstream: api}}
routes:
  - name: mcp
    hosts: api.test
    match: {path: /mcp}
    auth:
      - api_key: {}
      - jwt: {` + signed + `, audience: "https://api.test/mcp", require: {scope: [call, admin]}, resource_metadata: true}
  - name: mcp-reports
    hosts: api.test
    match: {path: /mcp/reports}
    auth:
      introspect: {issuer: "https://second.test", url: "${PROVIDER}/introspect", client_id: site, client_secret: s, audience: "https://api.test/mcp", require: {scope: [report]}, resource_metadata: true}
  - {name: root, hosts: "*.root.test", auth: {jwt: {` + signed + `, audience: "https://A.root.test/", resource_metadata: true}}}
  - {name: foreign, hosts: b.test, auth: {jwt: {` + signed + `, audience: "https://api.test/other", resource_metadata: true}}}
`

func TestChallengesPointToTheResourceMetadata(t *testing.T) {
	p := startPlatform(t, resourceRoutes)
	const rest = `scope="call", resource_metadata="https://api.test` + metadataPath + `/mcp"`
	const forKeys = `ApiKey realm="meshgw", header="x-api-key"`
	for header, want := range map[string][]string{
		"Accept: */*":                 {`Bearer realm="meshgw", ` + rest, forKeys},
		"Authorization: Bearer a.b.c": {`Bearer realm="meshgw", error="invalid_token", ` + rest, forKeys},

		p.token(claims{"aud": "https://api.test/mcp"}): {`Bearer realm="meshgw", error="insufficient_scope", ` + rest},
	} {
		if got := p.Get("/mcp", "Host: api.test", header).Header.Values("www-authenticate"); !slices.Equal(got, want) {
			t.Errorf("got the challenges %q, want %q", got, want)
		}
	}
}

func TestResourceMetadataIsPublicAtTheHostOfItsAudience(t *testing.T) {
	p := startPlatform(t, resourceRoutes)
	const document = `{"resource":"https://api.test/mcp","authorization_servers":["https://id.test","https://second.test"],` +
		`"scopes_supported":["call","report"],"bearer_methods_supported":["header"]}`
	got := p.expect(200, document, metadataPath+"/mcp", "Host: api.test")
	if got.Header.Get("content-type") != "application/json" || got.Header.Get("access-control-allow-origin") != "*" {
		t.Errorf("got the headers %v, want JSON that all origins can read", got.Header)
	}
	p.expect(200, `{"resource":"https://A.root.test/","authorization_servers":["https://id.test"],"bearer`, metadataPath, "Host: a.root.test:8443")
	p.expect(404, "no_route", metadataPath+"/mcp", "Host: other.test")
	p.expect(404, "no_route", metadataPath+"/other", "Host: api.test") // its route does not serve this host
	for method, want := range map[string]int{http.MethodOptions: 204, http.MethodHead: 200, http.MethodPost: 405} {
		got, err := p.Do(p.NewRequest(method, metadataPath+"/mcp", nil, "Host: api.test"))
		if err != nil || got.Status != want {
			t.Errorf("%s: got %d and the error %v, want %d", method, got.Status, err, want)
		}
	}
	p.Apply(`routes: [{name: none, hosts: other.test, respond: {status: 200}}]`)
	p.expect(404, "no_route", metadataPath+"/mcp", "Host: api.test")
}
