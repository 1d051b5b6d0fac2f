//go:build sso

package keycloak

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
)

const routes = `
tenants:
  - {name: acme, identify: {jwt_claim: {name: organization, value: acme}}}
  - {name: globex, identify: {jwt_claim: {name: organization, value: globex}}}
defaults: {route: {upstream: "SERVICE", allow_http: true}}
routes:
  - {name: bye, match: {path: /bye}}
  - name: wiki
    match: {path: /wiki}
    auth:
      login: &login
        {issuer: "ISSUER", ca: "CA_FILE", client_id: wiki, client_secret: PASSWORD, require: {groups: [/staff]}, after_logout: "GATEWAY/bye"}
  - {name: gold, match: {path: /gold}, auth: {login: {<<: *login, client_id: short, parameters: {acr_values: gold}}}}
  - {name: again, match: {path: /again}, auth: {login: {<<: *login, parameters: {prompt: login}}}}
  - {name: short, match: {path: /short}, auth: {login: {<<: *login, client_id: short, access_token_header: x-token}}}
  - {name: offline, match: {path: /offline}, auth: {login: {<<: *login, client_id: short, scopes: [offline_access]}}}
  - {name: light, match: {path: /light}, auth: {login: {<<: *login, client_id: light}}}
  - {name: jwt, match: {path: /jwt/wiki}, auth: {jwt: &jwt {issuer: "ISSUER", ca: "CA_FILE", audience: wiki, algorithms: RS256}}}
  - {name: jwt-plain, match: {path: /jwt/plain}, auth: {jwt: {<<: *jwt, audience: plain}}}
  - {name: jwt-bound, match: {path: /jwt/bound}, auth: {jwt: {<<: *jwt, audience: bound}}}
  - {name: jwt-odd, match: {path: /jwt/odd}, auth: {jwt: {<<: *jwt, audience: odd}}}
  - {name: ids, match: {path: /ids}, auth: {jwt: {<<: *jwt, require: {typ: [ID]}}}}
  - {name: roles, match: {path: /roles}, auth: {jwt: {<<: *jwt, require: {realm_access.roles: [accountant]}}}}
  - {name: groups, match: {path: /groups}, auth: {jwt: {<<: *jwt, require: {groups: [/staff]}}}}
  - {name: acme, match: {path: /acme}, tenants: [acme], auth: {jwt: *jwt}}
  - {name: acme-id, match: {path: /acme-id}, auth: {jwt: {<<: *jwt, require: {organization_ids: [acme]}}}}
  - name: introspect
    match: {path: /introspect/wiki}
    auth: {introspect: &ask {issuer: "ISSUER", ca: "CA_FILE", client_id: wiki, client_secret: PASSWORD, audience: wiki, cache: 0}}
  - {name: introspect-plain, match: {path: /introspect/plain}, auth: {introspect: {<<: *ask, client_id: plain, audience: plain}}}
  - {name: introspect-bound, match: {path: /introspect/bound}, auth: {introspect: {<<: *ask, client_id: bound, audience: bound}}}
  - {name: introspect-odd, match: {path: /introspect/odd}, auth: {introspect: {<<: *ask, client_id: odd, audience: odd}}}
  - {name: introspect-light, match: {path: /introspect/light}, auth: {introspect: {<<: *ask, client_id: light, audience: light}}}
`

// site is a mesh of two nodes in front of a service that responds with the header x-token.
type site struct {
	*realm
	url, otherURL, secureURL string
	logoutTokens             chan string // those of the client odd
}

func startSite(t *testing.T) *site {
	t.Helper()
	meshgw := programs.Build(t, programs.Meshgw)
	s := &site{realm: startKeycloak(t), logoutTokens: make(chan string, 100)}
	cert, key := s.serverCertificate(t)
	gossipKey := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32])
	args := []string{
		"--keyring", write(t, "keys.json", fmt.Appendf(nil, "[%q]", gossipKey)), "--shed-cpu", "0", "--profile", "wan",
		"--https", "127.0.0.1:0", "--tls-cert", cert, "--tls-key", key, "--tls-client-ca", s.caFile,
	}
	a := nodetest.Start(t, nodetest.Config{Name: "a", Program: meshgw, Args: args})
	b := nodetest.Start(t, nodetest.Config{Name: "b", Program: meshgw, Args: append(args, "--join", a.Listen.Gossip)})
	poll.Until(t, "both nodes have joined", func() bool {
		mesh, err := a.Admin.Mesh(t.Context())
		return err == nil && len(mesh.Members) == 2
	})
	s.url, s.otherURL, s.secureURL = "http://"+a.Listen.HTTP, "http://"+b.Listen.HTTP, "https://"+a.Listen.HTTPS
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token := r.PostFormValue("logout_token"); token != "" {
			s.logoutTokens <- token
		}
		fmt.Fprint(w, "inside ", r.Header.Get("x-token"))
	}))
	t.Cleanup(service.Close)
	s.fill(t, s.url, service.URL)
	values := strings.NewReplacer("SERVICE", service.URL, "ISSUER", s.issuer, "CA_FILE", s.caFile, "PASSWORD", password, "GATEWAY", s.url)
	a.Apply(values.Replace(routes))
	poll.Until(t, "the keys are loaded", func() bool {
		return s.browser(t).bearer(s.url+"/jwt/wiki", "a.b.c").status == http.StatusUnauthorized
	})
	return s
}

func TestKeycloak(t *testing.T) {
	s := startSite(t)
	t.Run("groups", s.testGroups)
	t.Run("refresh", s.testRefresh)
	t.Run("logout", s.testLogout)
	t.Run("revocation", s.testRevocation)
	t.Run("back-channel logout", s.testBackChannelLogout)
	t.Run("step-up", s.testStepUp)
	t.Run("roles and organizations", s.testRolesAndOrganizations)
	t.Run("access tokens", s.testAccessTokens)
	t.Run("other tokens", s.testOtherTokens)
	t.Run("signed responses", s.testSignedResponses)
	t.Run("bound tokens", s.testBoundTokens)
}

func (s *site) testGroups(t *testing.T) {
	for user, status := range map[string]int{"ann": 200, "bob": 403, "eve": 403} {
		b := s.browser(t)
		b.open(user, s.url+"/wiki").expect(status, "")
		b.open(user, s.url+"/light").expect(status, "") // UserInfo rejects lightweight access tokens
		b.bearer(s.url+"/groups", b.tokens("wiki", user, "").field("access_token")).expect(status, "")
	}
}

func (s *site) testRefresh(t *testing.T) {
	b := s.browser(t)
	last := b.open("ann", s.url+"/short")
	last.expect(200, "inside ey")
	for _, node := range []string{s.otherURL, s.url, s.otherURL} {
		time.Sleep(shortLifetime)
		next := b.get(node + "/short")
		next.expect(200, "inside ey")
		if next.body == last.body {
			t.Error("the service got the same access token after its expiry")
		}
		last = next
	}
	s.administer(t, http.MethodPost, s.name+"/users/"+s.name+"ann/logout", nil)
	time.Sleep(shortLifetime)
	b.get(s.url+"/short").expect(401, "requires a login")
}

func (s *site) testLogout(t *testing.T) {
	b := s.browser(t)
	b.open("ann", s.url+"/short").expect(200, "inside")
	time.Sleep(shortLifetime)
	b.get(s.url+"/short").expect(200, "inside")
	b.open("ann", s.url+"/.meshgw/logout").expect(200, "inside") // at /bye, without a question

	b.forms = nil
	b.open("ann", s.url+"/wiki").expect(200, "inside")
	if len(b.forms) == 0 {
		t.Error("the session at Keycloak has outlived the logout")
	}
	logout := b.step("ann", s.url+"/.meshgw/logout")
	// Without its session, Keycloak's logout page would not pass the logout on to an identity provider.
	s.administer(t, http.MethodGet, s.name+"/users/"+s.name+"ann/sessions", nil).expect(200, `"wiki"`)
	b.bearer(s.url+"/jwt/wiki", logout.parameter("id_token_hint")).expect(401, "not a bearer access token")
	b.get(s.url+"/wiki").expect(401, "requires a login")
}

// testRevocation uses an offline token, which Keycloak's logout page would leave valid.
func (s *site) testRevocation(t *testing.T) {
	hasOfflineToken := func() bool {
		return strings.Contains(s.administer(t, http.MethodGet, s.name+"/users/"+s.name+"ann/consents", nil).body, "Offline Token")
	}
	b := s.browser(t)
	b.open("ann", s.url+"/offline").expect(200, "inside")
	if !hasOfflineToken() {
		t.Fatal("the login has no offline token")
	}
	time.Sleep(shortLifetime)
	b.step("ann", s.url+"/.meshgw/logout").expect(303, "")
	poll.Within(t, 2*time.Minute, "the offline token is revoked", func() error {
		time.Sleep(3 * time.Second) // each call costs Keycloak a password check
		if hasOfflineToken() {
			return errors.New("it is still among the user's consents")
		}
		return nil
	})
}

func (s *site) testBackChannelLogout(t *testing.T) {
	b := s.browser(t)
	b.open("ann", s.url+"/wiki").expect(200, "inside")
	b.get(s.otherURL+"/wiki").expect(200, "inside")
	s.administer(t, http.MethodPost, s.name+"/users/"+s.name+"ann/logout", nil)
	poll.Until(t, "the login has ended at the other node", func() bool { return b.get(s.otherURL+"/wiki").status == 401 })
}

func (s *site) testStepUp(t *testing.T) {
	b := s.browser(t)
	weakened := strings.Replace(b.step("ann", s.url+"/gold").location, "acr_values=gold", "", 1)
	b.open("ann", weakened).expect(403, "acr_values")
	b.get(s.url+"/gold").expect(401, "requires a login")
	b.open("ann", s.url+"/gold").expect(200, "inside")
	time.Sleep(shortLifetime)
	b.get(s.url+"/gold").expect(200, "inside") // a refresh keeps the level
	b.open("ann", s.url+"/again").expect(200, "inside")
	if want := []string{"password", "otp", "password"}; !slices.Equal(b.forms, want) {
		t.Errorf("Keycloak has asked for %v, want %v", b.forms, want)
	}
}

func (s *site) testRolesAndOrganizations(t *testing.T) {
	b := s.browser(t)
	token := func(user, scopes string) string { return b.tokens("wiki", user, scopes).field("access_token") }
	b.bearer(s.url+"/roles", token("ann", "")).expect(200, "inside")
	b.bearer(s.url+"/roles", token("bob", "")).expect(403, "realm_access.roles")
	b.bearer(s.url+"/acme", token("ann", "organization:*")).expect(200, "inside")
	b.bearer(s.url+"/acme", token("bob", "organization:*")).expect(403, "several tenants")
	b.bearer(s.url+"/acme", token("bob", "organization:acme")).expect(200, "inside")
	b.bearer(s.url+"/acme-id", token("ann", "organization:*")).expect(200, "inside")
	b.bearer(s.url+"/acme-id", token("bob", "organization:globex")).expect(403, "does not have a value")
}

// expectAtBoth sends a token to the routes with jwt and with introspect whose audience is client.
func (s *site) expectAtBoth(b *browser, client, token string, status int) {
	b.t.Helper()
	for _, method := range []string{"/jwt/", "/introspect/"} {
		b.bearer(s.secureURL+method+client, token).expect(status, "")
	}
}

func (s *site) testAccessTokens(t *testing.T) {
	b := s.browser(t)
	for client, status := range map[string]int{"wiki": 200, "odd": 200, "plain": 401} { // plain lacks the audience mapper
		s.expectAtBoth(b, client, b.tokens(client, "ann", "").field("access_token"), status)
		s.expectAtBoth(b, client, b.grant(client, "grant_type=client_credentials").field("access_token"), status)
	}
	b.bearer(s.url+"/introspect/light", b.tokens("light", "ann", "").field("access_token")).expect(200, "inside")

	token := b.tokens("wiki", "ann", "").field("access_token")
	s.expectAtBoth(b, "odd", token, 401)
	b.post(s.endpoint("revoke"), url.Values{"token": {token}, "client_id": {"wiki"}, "client_secret": {password}}).expect(200, "")
	b.bearer(s.url+"/introspect/wiki", token).expect(401, "not active")
}

func (s *site) testOtherTokens(t *testing.T) {
	b := s.browser(t)
	b.bearer(s.url+"/ids", b.tokens("wiki", "ann", "").field("id_token")).expect(200, "inside")
	s.expectAtBoth(b, "odd", b.tokens("odd", "eve", "offline_access").field("refresh_token"), 401)
	tokens := b.tokens("odd", "eve", "")
	s.expectAtBoth(b, "odd", tokens.field("id_token"), 401)
	s.expectAtBoth(b, "odd", tokens.field("refresh_token"), 401)
	userInfo := b.bearer(s.endpoint("userinfo"), tokens.field("access_token"))
	userInfo.expect(200, "ey")
	s.expectAtBoth(b, "odd", userInfo.body, 401)
	s.administer(t, http.MethodPost, s.name+"/users/"+s.name+"eve/logout", nil)
	poll.Until(t, "Keycloak has sent a logout token", func() bool { return len(s.logoutTokens) > 0 })
	s.expectAtBoth(b, "odd", <-s.logoutTokens, 401)
}

func (s *site) testSignedResponses(t *testing.T) {
	for _, client := range []string{"wiki", "odd"} {
		b := s.browser(t)
		authorize := func(parameters string) page {
			query := url.Values{"client_id": {client}, "redirect_uri": {s.url + "/.meshgw/callback"}, "scope": {"openid"}, "nonce": {rand.Text()}}
			return b.step("ann", s.endpoint("auth")+"?"+query.Encode()+"&"+parameters)
		}
		for _, kind := range []string{"code&prompt=none", "code", "code&state=s", "none", "token", "id_token", "code+id_token+token"} {
			response := authorize("response_mode=fragment.jwt&response_type=" + kind).parameter("response")
			payload, err := base64.RawURLEncoding.DecodeString(strings.Split(response, ".")[1])
			check(t, err)
			reason := "another purpose"
			if client == "wiki" && strings.Count(string(payload), `"iss":`) > 1 { // by default, Keycloak repeats this claim
				reason = "malformed"
			}
			b.bearer(s.url+"/jwt/"+client, response).expect(401, reason)
			b.bearer(s.url+"/introspect/"+client, response).expect(401, "")
		}
		s.expectAtBoth(b, client, authorize("response_type=code+id_token").parameter("id_token"), 401)
		s.expectAtBoth(b, client, authorize("response_type=token").parameter("access_token"), 200)
	}
}

func (s *site) testBoundTokens(t *testing.T) {
	owner := s.browser(t, s.ca.Issue("owner", 2).Pair())
	token := owner.tokens("bound", "ann", "").field("access_token")
	s.expectAtBoth(owner, "bound", token, 200)
	s.expectAtBoth(s.browser(t, s.ca.Issue("other", 3).Pair()), "bound", token, 401)
	b := s.browser(t)
	s.expectAtBoth(b, "bound", token, 401)

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, (&jose.SignerOptions{EmbedJWK: true}).WithType("dpop+jwt"))
	check(t, err)
	proof, err := jwt.Signed(signer).Claims(object{"jti": rand.Text(), "htm": "POST", "htu": s.endpoint("token"), "iat": time.Now().Unix()}).Serialize()
	check(t, err)
	token = b.tokens("wiki", "ann", "", "DPoP", proof).field("access_token")
	b.bearer(s.url+"/jwt/wiki", token).expect(401, "bound to a key")
	b.bearer(s.url+"/introspect/wiki", token).expect(401, "")
}
