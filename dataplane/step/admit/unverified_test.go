package admit_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
)

const keyOrToken = `
routes:
  - name: api
    match: {path: /}
    upstream: api
    plans: pro
    auth: &auth [{api_key: {query: apikey}}, {jwt: &jwt {` + signed + `, tenant_claim: org}}]
    request_headers: {set: {x-tenant: "${tenant.name}", x-user: "${claim.sub}", x-token: "${request.header.authorization}"}}
  - {name: mirrored, match: {path: /mirrored}, plans: pro, auth: *auth, upstream: api, mirror: {upstream: side, percent: 100}}
  - {name: parts, match: {path: /parts}, plans: pro, auth: *auth, gather: [{name: a, path: /open}]}
  - {name: open, match: {path: /open}, upstream: api}
  - name: token-first
    match: {path: /token-first}
    upstream: api
    plans: pro
    underscores_in_headers: true
    auth: [{jwt: *jwt}, {api_key: {query: apikey, pass_query: true}}]
`

// expectPassed sends a request that must be served, and checks whether a service gets a text with it.
func (p *platform) expectPassed(want bool, text, target string, headers ...string) {
	p.t.Helper()
	before := len(p.received.String())
	p.expect(200, "", target, headers...)
	if got := p.received.String()[before:]; strings.Contains(got, text) != want {
		p.t.Errorf("%s: the service got %s, want %q in it: %t", target, got, text, want)
	}
}

func TestAForgedTokenReachesNoMirrorPlaceholderOrPart(t *testing.T) {
	p := startPlatform(t, keyOrToken)
	for _, target := range []string{"/", "/parts", "/mirrored"} {
		p.expectPassed(true, "key-acme", target, "x-api-key: key-acme", "Authorization: Bearer forged")
	}
	poll.Until(t, "the mirror has its copy", func() bool { return strings.Count(p.received.String(), "/mirrored") == 2 })
	if got := p.received.String(); strings.Contains(got, "forged") {
		t.Errorf("a service got the token:\n%s", got)
	}
}

func TestTheServiceOfAnErrorPageGetsOnlyVerifiedCredentials(t *testing.T) {
	p := startPlatform(t, `
upstreams: [{name: side, endpoints: ["${SERVICE}"]}, {name: empty, endpoints: []}]
defaults: {route: {plans: pro, auth: [{api_key: {}}, {jwt: {`+signed+`}}], error_pages: [{on: [401, 403, 503], upstream: side}]}}
routes:
  - {name: failing, upstream: empty}
  - {name: denied, match: {path: /denied}, upstream: empty, deny: [127.0.0.0/8]}`)
	p.expect(503, "number", "/", "x-api-key: key-acme", "Authorization: Bearer forged")
	p.expect(401, "number", "/", "x-api-key: forged", "Authorization: Bearer forged")
	p.expect(403, "number", "/denied", "Authorization: Bearer forged")
	if got := p.received.String(); strings.Contains(got, "forged") || !strings.Contains(got, "key-acme") {
		t.Errorf("want only the valid key, got:\n%s", got)
	}
}

func TestTheCredentialOfAnotherTenantIsRemoved(t *testing.T) {
	p := startPlatform(t, keyOrToken)
	acme := p.token(claims{"org": "acme"})
	p.expectPassed(true, "Bearer", "/", "x-api-key: key-acme", acme)
	p.expectPassed(false, "Bearer", "/", "x-api-key: key-globex", acme)
	p.expectPassed(true, "key-acme", "/token-first?apikey=key-acme", acme)
	p.expectPassed(false, "key-globex", "/token-first?apikey=key-globex", acme)
	p.expectPassed(false, "key-globex", "/token-first", "x-api-key: key-globex", acme)
}

func TestAFurtherCredentialDoesNotChangeTheIdentity(t *testing.T) {
	p := startPlatform(t, keyOrToken)
	for _, org := range []string{"acme", "globex"} {
		p.expect(200, "for acme,", "/", "x-api-key: key-acme", p.token(claims{"org": org}))
	}
}

func TestAKeyMayBeRepeatedAsABearerToken(t *testing.T) {
	p := startPlatform(t, keyOrToken)
	for _, target := range []string{"/", "/token-first"} {
		p.expectPassed(true, "Bearer key-acme", target, "x-api-key: key-acme", "Authorization: Bearer key-acme")
		p.expectPassed(true, "Bearer key-acme", target+"?apikey=key-acme", "Authorization: Bearer key-acme")
		p.expectPassed(false, "key-42", target, "x-api-key: key-acme", "Authorization: Bearer key-42")
		p.expectPassed(false, "forged", target, "x-api-key: key-acme", "Authorization: Bearer key-acme", "Authorization: forged")
	}
}

func TestRepeatedOrRespelledCredentialsAreRemoved(t *testing.T) {
	p := startPlatform(t, keyOrToken)
	token := p.token(claims{"org": "acme"})
	p.expectPassed(false, "forged", "/", "x-api-key: key-acme", token, "Authorization: Bearer forged")
	p.expectPassed(false, "forged", "/token-first?apikey=key-acme&api%6Bey=forged", token)
	p.expectPassed(false, "forged", "/token-first", token, "X_Api_Key: forged")
	p.expectPassed(false, "forged", "/token-first", token, "X.Api.Key: forged")
	p.expectPassed(true, "session=stale", "/", "x-api-key: key-acme", "Cookie: session=stale")
}

func TestAnotherSpellingOfAValidKeysHeaderIsRemoved(t *testing.T) {
	p := startPlatform(t, `
defaults: {route: {underscores_in_headers: true}}
routes:
  - {name: key, match: {path: /key}, upstream: api, plans: pro, auth: [{api_key: {}}]}
  - {name: either, match: {path: /either}, upstream: api, plans: pro, auth: [{api_key: {}}, {jwt: {`+signed+`}}]}
  - {name: parts, match: {path: /parts}, plans: pro, auth: [{api_key: {}}], gather: [{name: a, path: /open}]}
  - {name: open, match: {path: /open}, upstream: api}
  - {name: underscore, match: {path: /underscore}, upstream: api, plans: pro, auth: [{api_key: {header: api_key}}]}`)
	for _, target := range []string{"/key", "/either", "/parts"} {
		for _, forged := range []string{"X.Api.Key: forged", "X_Api_Key: forged"} {
			p.expectPassed(false, "forged", target, "x-api-key: key-acme", forged)
			p.expectPassed(true, "key-acme", target, "x-api-key: key-acme", forged)
		}
	}
	p.expectPassed(false, "forged", "/underscore", "api_key: key-acme", "Api-Key: forged")
	p.expectPassed(true, "key-acme", "/underscore", "api_key: key-acme", "Api-Key: forged")
}

func TestAnotherSpellingOfAPassedParameterIsRemoved(t *testing.T) {
	p := startPlatform(t, `
routes:
  - {name: passed, upstream: api, plans: pro, auth: [{api_key: {query: api_key, pass_query: true}}]}
  - {name: hidden, match: {path: /hidden}, upstream: api, plans: pro, auth: [{api_key: {query: api_key}}]}`)
	for _, name := range []string{"[api_key]", "%5Bapi_key%5D", "api_key[0]", "api.key", "+api_key", "api_key%00x", "API_KEY"} {
		p.expectPassed(false, "forged", "/?"+name+"=forged", "x-api-key: key-acme")
		p.expectPassed(true, "/?api_key=key-acme", "/?"+name+"=forged&api_key=key-acme")
	}
	for _, target := range []string{"/?api_key_id=kept", "/?filter[api_key]=kept", "/hidden?api_key[]=kept"} {
		p.expectPassed(true, "kept", target, "x-api-key: key-acme")
	}
}

func TestACredentialThatCannotBeCheckedIsRemoved(t *testing.T) {
	p := startPlatform(t, `
routes:
  - {name: unloaded, upstream: api, plans: pro, auth: [{api_key: {}}, {jwt: {jwks: /unloaded, algorithms: ES256}}]}
  - {name: stored, match: {path: /stored}, upstream: api, plans: pro, auth: [{jwt: {`+signed+`}}, {api_key: {}}]}
tenants: [{name: shop, plan: pro, identify: {jwt_claim: {name: sub, value: ann}}}]`)
	p.expectPassed(false, "Bearer", "/", "x-api-key: key-acme", p.token(nil))
	p.isIncomplete.Store(true)
	p.expectPassed(false, "key-acme", "/stored", "x-api-key: key-acme", p.token(nil))
}

func TestARemovedHeaderDoesNotLetTenantsShareCachedResponses(t *testing.T) {
	p := startPlatform(t, `
routes:
  - name: api
    upstream: api
    plans: pro
    auth: [{api_key: {}}, {jwt: {`+signed+`}}]
    cache: {default_ttl: 1h, per: "header:authorization"}
    request_headers: {set: {x-tenant: "${tenant.name}", authorization: Bearer internal}}`)
	for _, tenant := range []string{"acme", "globex"} {
		p.expect(200, "for "+tenant, "/", "x-api-key: key-"+tenant, "Authorization: Bearer forged")
	}
}

func TestACredentialInATrailerIsRemoved(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the trailers follow the body
		fmt.Fprint(w, r.Trailer)
	}))
	t.Cleanup(server.Close)
	p := startPlatform(t, fmt.Sprintf(`
tenants: [{name: shop, identify: {api_key_sha256: ["%x"]}}]
routes: [{name: upload, upstream: %q, auth: [{api_key: {}}, {jwt: {`+signed+`}}]}]`, sha256.Sum256([]byte("key")), server.URL))
	request := p.NewRequest("POST", "/", io.MultiReader(strings.NewReader("body")), "x-api-key: key")
	request.Trailer = http.Header{"X-Api-Key": {"forged"}, "Checksum": {"kept"}}
	got, err := p.Do(request)
	if err != nil || strings.Contains(got.Body, "forged") || !strings.Contains(got.Body, "kept") {
		t.Errorf("got the trailers %s and the error %v, want only the checksum", got.Body, err)
	}
}
