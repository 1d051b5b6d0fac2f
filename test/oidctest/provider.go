// Package oidctest runs an OpenID Connect provider for tests of logins, JWTs and token introspection. Its tokens have the
// audience "site" and the claim org with the value "stored-USER". It accepts any client secret.
package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// FirstTokenLifetime is how long after a login the gateway refreshes it. If a client keeps sending the first
// cookie, each of its responses carries a login from then on.
const FirstTokenLifetime = time.Second

// SharedSecret is the HS256 key of Provider.SharedTokens.
const SharedSecret = "the provider and the mesh share this secret"

// Provider is a running OpenID Connect provider.
type Provider struct {
	URL          string            // the issuer
	SecureURL    string            // serves the same over HTTPS, with the certificate of package httptest
	Tokens       map[string]string // a JWT for each user
	SharedTokens map[string]string // a JWT for each user that is signed with SharedSecret

	t      *testing.T
	signer jose.Signer
	issued sync.Map // the tokens of TokenFor, by user and audience
	owners sync.Map // the user of each such token
}

type object = map[string]any

// Start starts a provider that knows the given users, and stops it when the test ends.
func Start(t *testing.T, users ...string) *Provider {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	private := jose.JSONWebKey{Key: key, KeyID: "1", Algorithm: "ES256", Use: "sig"}
	p := &Provider{t: t, Tokens: map[string]string{}, SharedTokens: map[string]string{}}
	if p.signer, err = jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: private}, nil); err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	handle := func(path string, answer func(*http.Request) any) {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("content-type", "application/json")
			if err := json.NewEncoder(w).Encode(answer(r)); err != nil {
				t.Log(err)
			}
		})
	}
	handle("/.well-known/openid-configuration", p.describe)
	handle("/keys", func(*http.Request) any { return jose.JSONWebKeySet{Keys: []jose.JSONWebKey{private.Public()}} })
	handle("/token", p.issue)
	handle("/introspect", p.introspect)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	p.URL = server.URL
	secure := httptest.NewTLSServer(mux)
	t.Cleanup(secure.Close)
	p.SecureURL = secure.URL
	shared, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(SharedSecret)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, user := range users {
		p.Tokens[user] = p.sign(user, "")
		p.SharedTokens[user] = p.signWith(shared, user, "", "site")
	}
	return p
}

func (p *Provider) describe(r *http.Request) any {
	base := p.URL
	if r.TLS != nil {
		base = p.SecureURL
	}
	return object{
		"issuer": p.URL, "authorization_endpoint": base + "/authorize", "token_endpoint": base + "/token", "jwks_uri": base + "/keys",
		"introspection_endpoint": base + "/introspect", "id_token_signing_alg_values_supported": []string{"ES256"},
	}
}

// TokenFor returns a JWT of any user, which is the same in each call. It also has a further audience, unless that is empty.
func (p *Provider) TokenFor(user, audience string) string {
	key := [2]string{user, audience}
	token, ok := p.issued.Load(key)
	if !ok {
		token, _ = p.issued.LoadOrStore(key, p.signWith(p.signer, user, "", strings.Fields("site "+audience)))
	}
	p.owners.Store(token, user)
	return token.(string)
}

func (p *Provider) sign(user, nonce string) string { return p.signWith(p.signer, user, nonce, "site") }

func (p *Provider) signWith(signer jose.Signer, user, nonce string, audience any) string {
	now := time.Now()
	token, err := jwt.Signed(signer).Claims(object{"iss": p.URL, "aud": audience, "sub": user, "org": orgOf(user), "nonce": nonce, "iat": now.Unix(), "exp": now.Add(24 * time.Hour).Unix()}).Serialize()
	if err != nil {
		p.t.Error(err)
	}
	return token
}

func orgOf(user string) string { return "stored-" + user }

// Callback returns the path and query to which the provider sends a user who has logged in at the page location.
func (p *Provider) Callback(location, user string) string {
	_, query, _ := strings.Cut(location, "?")
	asked, _ := url.ParseQuery(query) // the gateway rejects a callback without these values
	return "/.meshgw/callback?" + url.Values{"state": {asked.Get("state")}, "code": {user + " " + asked.Get("nonce")}}.Encode()
}

func (p *Provider) issue(r *http.Request) any {
	if user := r.PostFormValue("refresh_token"); user != "" {
		return object{"access_token": "opaque-" + user, "token_type": "Bearer", "expires_in": 3600, "refresh_token": user, "id_token": p.TokenFor(user, "")}
	}
	user, nonce, _ := strings.Cut(r.PostFormValue("code"), " ")
	return object{"access_token": "opaque-" + user, "token_type": "Bearer", "expires_in": int(FirstTokenLifetime.Seconds()), "refresh_token": user, "id_token": p.sign(user, nonce)}
}

func (p *Provider) introspect(r *http.Request) any {
	token := r.PostFormValue("token")
	active := func(user string) object {
		return object{"active": true, "token_type": "Bearer", "aud": "site", "sub": user, "org": orgOf(user)}
	}
	if user, ok := p.owners.Load(token); ok {
		return active(user.(string))
	}
	for user := range p.Tokens {
		if token == "opaque-"+user || token == p.Tokens[user] || token == p.SharedTokens[user] {
			return active(user)
		}
	}
	return object{"active": false}
}
