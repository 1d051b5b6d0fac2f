package oidctest

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

// Issuer signs JWTs with any claims, as a CI system does for its jobs. It publishes its key over HTTPS.
type Issuer struct {
	URL string
	CA  string // verifies URL, in PEM

	server *httptest.Server

	mu    sync.Mutex // guards the rest
	key   ed25519.PrivateKey
	keyID string
}

// StartIssuer starts an Issuer, and stops it when the test ends.
func StartIssuer(t *testing.T) *Issuer {
	t.Helper()
	i := &Issuer{}
	i.RotateKey()
	mux := http.NewServeMux()
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, r *http.Request) {
		base := "https://" + r.Host
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": base, "jwks_uri": base + "/keys"})
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		i.mu.Lock()
		defer i.mu.Unlock()
		public := base64.RawURLEncoding.EncodeToString(i.key.Public().(ed25519.PublicKey))
		key := map[string]string{"kty": "OKP", "crv": "Ed25519", "kid": i.keyID, "x": public}
		_ = json.NewEncoder(w).Encode(map[string]any{"keys": []any{key}})
	})
	i.server = httptest.NewTLSServer(mux)
	t.Cleanup(i.Stop)
	i.URL = i.server.URL
	i.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.server.Certificate().Raw}))
	return i
}

// Stop makes the issuer unreachable. Sign keeps working.
func (i *Issuer) Stop() { i.server.Close() }

// RotateKey replaces the signing key.
func (i *Issuer) RotateKey() {
	i.mu.Lock()
	defer i.mu.Unlock()
	_, i.key, _ = ed25519.GenerateKey(nil) // crypto/rand never fails
	i.keyID = rand.Text()
}

// Sign returns a JWT for the audience meshgw that lasts five minutes, unless claims say otherwise.
func (i *Issuer) Sign(claims map[string]any) string {
	i.mu.Lock()
	defer i.mu.Unlock()
	all := map[string]any{"iss": i.URL, "aud": "meshgw", "exp": time.Now().Add(5 * time.Minute).Unix()}
	maps.Copy(all, claims)
	part := func(v any) string {
		text, _ := json.Marshal(v) // tests pass only plain values
		return base64.RawURLEncoding.EncodeToString(text)
	}
	signed := part(map[string]string{"alg": "EdDSA", "typ": "JWT", "kid": i.keyID}) + "." + part(all)
	return signed + "." + base64.RawURLEncoding.EncodeToString(ed25519.Sign(i.key, []byte(signed)))
}
