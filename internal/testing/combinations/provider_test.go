package combinations

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// firstTokenLifetime is how long after a login the gateway refreshes it. The probes keep sending the first cookie, so
// from then on each of their responses carries a login.
const firstTokenLifetime = time.Second

// sharedSecret is in the secret jwt-key of the mesh.
const sharedSecret = "the provider and the mesh share this secret"

// provider is an OpenID Connect provider that knows the users.
type provider struct {
	t      *testing.T
	url    string
	signer jose.Signer
	tokens map[string]string // a JWT for each user

	sharedTokens map[string]string // a JWT for each user that is signed with sharedSecret
}

func startProvider(t *testing.T) *provider {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	private := jose.JSONWebKey{Key: key, KeyID: "1", Algorithm: "ES256", Use: "sig"}
	p := &provider{t: t, tokens: map[string]string{}, sharedTokens: map[string]string{}}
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
	p.url = server.URL
	shared, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(sharedSecret)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, user := range users() {
		p.tokens[user] = p.sign(user, "")
		p.sharedTokens[user] = p.signWith(shared, user, "")
	}
	return p
}

func (p *provider) describe(*http.Request) any {
	return object{
		"issuer": p.url, "authorization_endpoint": p.url + "/authorize", "token_endpoint": p.url + "/token", "jwks_uri": p.url + "/keys",
		"introspection_endpoint": p.url + "/introspect", "id_token_signing_alg_values_supported": []string{"ES256"},
	}
}

func (p *provider) sign(user, nonce string) string { return p.signWith(p.signer, user, nonce) }

func (p *provider) signWith(signer jose.Signer, user, nonce string) string {
	now := time.Now()
	token, err := jwt.Signed(signer).Claims(object{"iss": p.url, "aud": "site", "sub": user, "nonce": nonce, "iat": now.Unix(), "exp": now.Add(24 * time.Hour).Unix()}).Serialize()
	if err != nil {
		p.t.Error(err)
	}
	return token
}

// callback returns the path and query to which the provider sends a user who has logged in at the page location.
func (p *provider) callback(location, user string) string {
	_, query, _ := strings.Cut(location, "?")
	asked, _ := url.ParseQuery(query) // the gateway rejects a callback without these values
	return "/.meshgw/callback?" + url.Values{"state": {asked.Get("state")}, "code": {user + " " + asked.Get("nonce")}}.Encode()
}

func (p *provider) issue(r *http.Request) any {
	if user := r.PostFormValue("refresh_token"); user != "" {
		return object{"access_token": "opaque-" + user, "token_type": "Bearer", "expires_in": 3600, "refresh_token": user, "id_token": p.tokens[user]}
	}
	user, nonce, _ := strings.Cut(r.PostFormValue("code"), " ")
	return object{"access_token": "opaque-" + user, "token_type": "Bearer", "expires_in": int(firstTokenLifetime.Seconds()), "refresh_token": user, "id_token": p.sign(user, nonce)}
}

func (p *provider) introspect(r *http.Request) any {
	token := r.PostFormValue("token")
	for _, user := range users() {
		if token == "opaque-"+user || token == p.tokens[user] || token == p.sharedTokens[user] {
			return object{"active": true, "token_type": "Bearer", "aud": "site", "sub": user}
		}
	}
	return object{"active": false}
}
