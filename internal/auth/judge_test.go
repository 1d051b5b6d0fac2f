package auth_test

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/auth"
)

// claimsWith returns the claims in a JSON object, with the issuer, audience and expiry that policy accepts.
func claimsWith(t *testing.T, members string) map[string]any {
	t.Helper()
	claims := map[string]any{"iss": "https://issuer", "aud": "shop", "exp": start.Unix() + 300}
	if err := json.Unmarshal([]byte("{"+members+"}"), &claims); err != nil {
		t.Fatal(err)
	}
	return claims
}

// verdicts judges the same claims as a JWT and as the answer of an introspection endpoint.
func verdicts(t *testing.T, p *auth.Policy, members string) (asToken, asAnswer error) {
	t.Helper()
	claims := claimsWith(t, members)
	_, asToken = newIssuer().verify.Verify(verified, start, []byte(newIssuer().token("EdDSA", nil, claims)), p)
	answer := maps.Clone(claims)
	answer["active"] = true
	text, _ := json.Marshal(answer)
	_, facts, err := auth.ParseIntrospection(text)
	if err != nil {
		t.Fatal(err)
	}
	return asToken, p.Judge(start, facts)
}

func TestTheCredentialsOfCommonProvidersAreAccepted(t *testing.T) {
	for name, members := range map[string]string{
		"GitHub Actions": `"jti": "1", "sub": "repo:acme/shop:ref:refs/heads/main", "ref": "refs/heads/main", "ref_type": "branch", "repository": "acme/shop",
			"actor": "ann", "event_name": "push", "job_workflow_ref": "acme/shop/.github/workflows/ci.yml@refs/heads/main", "iat": 1, "nbf": 1`,
		"Kubernetes": `"aud": ["shop"], "sub": "system:serviceaccount:shop:web", "jti": "1", "iat": 1, "nbf": 1,
			"kubernetes.io": {"namespace": "shop", "pod": {"name": "web-1", "uid": "1"}, "serviceaccount": {"name": "web", "uid": "2"}, "warnafter": 9}`,
		"a Google user":            `"azp": "shop", "sub": "1", "hd": "example.com", "email": "ann@example.com", "email_verified": true, "at_hash": "h", "nonce": "n", "iat": 1`,
		"a Google service account": `"azp": "1", "sub": "1", "email": "a@b.iam.gserviceaccount.com", "iat": 1, "google": {"compute_engine": {"zone": "z"}}`,
		"Entra ID 1.0":             `"acr": "1", "amr": ["pwd"], "appid": "1", "appidacr": "1", "idtyp": "user", "oid": "1", "scp": "read", "sub": "1", "tid": "1", "ver": "1.0"`,
		"Entra ID 2.0":             `"azp": "1", "azpacr": "1", "idtyp": "app", "roles": ["Read"], "sub": "1", "tid": "1", "uti": "u", "ver": "2.0", "xms_cc": ["CP1"]`,
		"an ID token of Entra ID":  `"nonce": "n", "oid": "1", "preferred_username": "ann@example.com", "sid": "1", "sub": "1", "tid": "1", "ver": "2.0"`,
		"Auth0":                    `"aud": ["shop", "https://issuer/userinfo"], "sub": "1@clients", "azp": "1", "gty": "client-credentials", "scope": "read", "permissions": []`,
		"an ID token of Auth0":     `"sub": "auth0|1", "sid": "1", "nonce": "n", "nickname": "ann", "https://example.com/events": {"a:b": {}}`,
		"Cognito":                  `"sub": "1", "token_use": "access", "client_id": "1", "event_id": "1", "origin_jti": "1", "scope": "read", "username": "ann"`,
		"an ID token of Cognito":   `"sub": "1", "token_use": "id", "cognito:username": "ann", "cognito:groups": ["staff"], "at_hash": "h", "event_id": "1"`,
		"Keycloak":                 `"sub": "1", "typ": "Bearer", "azp": "web", "session_state": "1", "realm_access": {"roles": ["a"]}`,
		"Keycloak without sub":     `"typ": "Bearer", "azp": "web", "session_state": "1"`,
		"Casdoor":                  `"sub": "1", "type": "normal-user", "tokenType": "access-token"`,
		"PingAM":                   `"sub": "1", "tokenName": "access_token", "token_type": "Bearer"`,
		"a token with a label":     `"sub": "1", "tokenName": "deploy"`,
		"a small service":          `"sub": "1", "token_type": "access-token"`,
		"Simple JWT for Django":    `"token_type": "access", "user_id": 1, "jti": "1"`,
		"claims of an application": `"sub": "1", "type": "admin", "state": "CA", "code": "7", "events": ["order:paid"]`,
	} {
		if err, _ := verdicts(t, policy(t, "EdDSA"), members); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyACredentialIsAccepted(t *testing.T) {
	const logout = `"events": {"http://schemas.openid.net/event/backchannel-logout": {}}`
	for _, c := range []struct {
		members           string
		require           map[string][]string
		asToken, asAnswer error
	}{
		{`"typ": "Bearer"`, nil, nil, nil},
		{`"typ": "ID"`, nil, auth.ErrOtherKind, auth.ErrOtherKind},
		{`"typ": ["Bearer", "ID"]`, nil, auth.ErrOtherKind, auth.ErrOtherKind},
		{`"typ": "ID"`, map[string][]string{"typ": {"ID"}}, nil, nil},
		{`"typ": "Offline"`, map[string][]string{"typ": {"ID"}}, auth.ErrOtherKind, auth.ErrOtherKind},
		{`"type": "refresh"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"type": "id_token"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"type": "resetPassword"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"type": "password_reset"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"type": "verify-email"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"type": "verifyEmail"`, map[string][]string{"type": {"verifyEmail"}}, nil, auth.ErrNoCredential},
		{`"type": "normal-user", "tokenType": "refresh-token"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"tokenName": "refresh_token", "token_type": "Bearer"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"tokenName": "id_token", "tokenType": "JWTToken"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"tokenName": "id_token"`, map[string][]string{"tokenName": {"id_token"}}, nil, auth.ErrNoCredential},
		{`"token_type": "refresh"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"token_type": "sliding"`, map[string][]string{"token_type": {"sliding"}}, nil, auth.ErrNoCredential},
		{`"token_use": "id"`, nil, nil, auth.ErrNoCredential},
		{`"token_use": "refresh_token"`, nil, auth.ErrOtherKind, auth.ErrNoCredential},
		{`"sub": "1", ` + logout, nil, auth.ErrNoCredential, auth.ErrNoCredential},
		{`"typ": "Logout", ` + logout, map[string][]string{"typ": {"Logout"}}, auth.ErrNoCredential, auth.ErrNoCredential},
		{`"typ": "DPoP", "cnf": {"jkt": "k"}`, map[string][]string{"typ": {"DPoP"}}, auth.ErrBoundToKey, auth.ErrBoundToKey},
		{`"token_type": "Bearer", "cnf": null`, nil, nil, nil},
		{`"cnf": {}`, nil, auth.ErrBoundToKey, auth.ErrBoundToKey},
		{`"cnf": "k"`, nil, auth.ErrBoundToKey, auth.ErrBoundToKey},
		{`"cnf": {"x5t#S256": ""}`, nil, auth.ErrBoundToKey, auth.ErrBoundToKey},
	} {
		p := policy(t, "EdDSA")
		p.Require = c.require
		if asToken, asAnswer := verdicts(t, p, c.members); !errors.Is(asToken, c.asToken) || !errors.Is(asAnswer, c.asAnswer) {
			t.Errorf("%s with %v: got %v and %v, want %v and %v", c.members, c.require, asToken, asAnswer, c.asToken, c.asAnswer)
		}
	}
}

func TestTheSignedResponseOfALoginPageIsNoCredential(t *testing.T) {
	for _, members := range []string{
		``, `"code": "c"`, `"error": "login_required"`, `"state": "s", "iat": 1`, `"session_state": "1"`, `"id_token": "a.b.c"`,
		`"access_token": "a.b.c", "token_type": "Bearer", "expires_in": "300"`,
	} {
		if err, _ := verdicts(t, policy(t, "EdDSA"), members); !errors.Is(err, auth.ErrLoginResponse) {
			t.Errorf("%s: got %v", members, err)
		}
	}
}

func TestABoundTokenNeedsItsCertificateEveryTime(t *testing.T) {
	certificate := func(raw string, lasts time.Duration) *auth.Certificate {
		return auth.NewCertificate(&x509.Certificate{Raw: []byte(raw), NotAfter: start.Add(lasts)})
	}
	sum := sha256.Sum256([]byte("owner"))
	thumbprint := `"x5t#S256": "` + b64(sum[:]) + `"`
	owner := certificate("owner", time.Hour)
	for i, c := range []struct {
		client *auth.Certificate
		cnf    string
		want   error
	}{
		{owner, thumbprint, nil},
		{nil, thumbprint, auth.ErrBoundToCertificate}, // the token is in the cache by now
		{certificate("other", time.Hour), thumbprint, auth.ErrBoundToCertificate},
		{certificate("owner", -time.Hour), thumbprint, auth.ErrBoundToCertificate},
		{owner, thumbprint + `, "jkt": "k"`, auth.ErrBoundToKey},
	} {
		p := policy(t, "EdDSA").ForClient(c.client)
		if asToken, asAnswer := verdicts(t, &p, `"cnf": {`+c.cnf+`}`); !errors.Is(asToken, c.want) || !errors.Is(asAnswer, c.want) {
			t.Errorf("case %d: got %v and %v, want %v", i, asToken, asAnswer, c.want)
		}
	}
}

func TestTheValuesOfAnObjectAreTheNamesOfTheObjectsInIt(t *testing.T) {
	all, err := auth.ParseClaims([]byte(`{"org": {"globex": {}, "acme": {"id": "7"}}, "rights": {"admin": false}}`))
	if err != nil || !slices.Equal(all["org"], []string{"acme", "globex"}) || len(all["rights"]) > 0 {
		t.Errorf("got %q with the error %v", all, err)
	}
}

func TestACachedTokenIsJudgedWithoutAllocating(t *testing.T) {
	sum := sha256.Sum256([]byte("owner"))
	client := auth.NewCertificate(&x509.Certificate{Raw: []byte("owner"), NotAfter: start})
	i := newIssuer()
	p := policy(t, "EdDSA")
	for _, members := range []string{`"typ": "Bearer"`, `"cnf": {"x5t#S256": "` + b64(sum[:]) + `"}`} {
		token := []byte(i.token("EdDSA", nil, claimsWith(t, members)))
		allocations := testing.AllocsPerRun(100, func() {
			own := p.ForClient(client)
			if _, err := i.verify.Verify(verified, start, token, &own); err != nil {
				t.Fatal(err)
			}
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations", members, allocations)
		}
	}
}
