package auth_test

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/meshgw/meshgw/internal/auth"
)

// verifyHMAC signs a token with key, and verifies it with set under a policy that accepts every kind of algorithm.
func verifyHMAC(t *testing.T, algorithm jose.SignatureAlgorithm, key []byte, set *auth.KeySet) error {
	t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(map[string]any{"exp": 2000}).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	algorithms, err := auth.ParseAlgorithms([]string{"HS256", "HS384", "HS512", "EdDSA"})
	if err != nil {
		t.Fatal(err)
	}
	var keys auth.Keys
	keys.Set(set)
	_, err = keys.Verify(verified, time.Unix(1000, 0), []byte(token), &auth.Policy{Algorithms: algorithms})
	return err
}

func TestASharedSecretVerifiesOnlyItsOwnTokens(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("s3cret?!", 8)
	secret, err := auth.ParseSharedSecret([]byte("\ufeff" + text + "\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, algorithm := range []jose.SignatureAlgorithm{jose.HS256, jose.HS384, jose.HS512} {
		if err := verifyHMAC(t, algorithm, []byte(text), secret.KeySet()); err != nil {
			t.Errorf("%s: %v", algorithm, err)
		}
		if verifyHMAC(t, algorithm, []byte(text+"x"), secret.KeySet()) == nil {
			t.Errorf("%s: a token of another secret was accepted", algorithm)
		}
	}
	if decoded, err := auth.ParseBase64Secret([]byte(base64.RawURLEncoding.EncodeToString(secret) + "\n")); err != nil || string(decoded) != text {
		t.Errorf("the secret in base64url became %q, %v", decoded, err)
	}
}

func TestAPublicKeyIsNeverASharedSecret(t *testing.T) {
	t.Parallel()
	public := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public().(ed25519.PublicKey)
	der, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	jwk, err := json.Marshal(jose.JSONWebKey{Key: public})
	if err != nil {
		t.Fatal(err)
	}
	set, err := auth.ParseKeySet(jwk)
	if err != nil {
		t.Fatal(err)
	}
	armoured := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	for _, form := range [][]byte{der, jwk, armoured, []byte(base64.StdEncoding.EncodeToString(der))} {
		_, textErr := auth.ParseSharedSecret(form)
		_, base64Err := auth.ParseBase64Secret([]byte(base64.StdEncoding.EncodeToString(form)))
		_, storedErr := auth.DecodeSharedSecret(auth.SharedSecret(form).Encode())
		if textErr == nil || base64Err == nil || storedErr == nil {
			t.Errorf("%q: got the errors %v, %v and %v, want three errors", form, textErr, base64Err, storedErr)
		}
	}
	for _, key := range [][]byte{public, der, jwk} {
		if verifyHMAC(t, jose.HS256, key, set) == nil {
			t.Errorf("a key set accepted a token that was signed with %q", key)
		}
	}
}

func TestASecretOfTheMeshServesOnlyItsOwnPurpose(t *testing.T) {
	t.Parallel()
	stored := auth.SharedSecret("s3cret").Encode()
	if secret, err := auth.DecodeSharedSecret(stored); err != nil || string(secret) != "s3cret" || secret.Weakness() == "" {
		t.Errorf("got %q, %v, want the secret with a weakness", secret, err)
	}
	if _, err := auth.DecodeClientSecret(stored); err == nil {
		t.Error("a shared secret was accepted as a client secret, which routes send to a server")
	}
	for _, other := range []string{"s3cret", `{"jwt_secret":""}`, auth.ClientSecret{Issuer: "https://a.test", Secret: "s3cret"}.Encode()} {
		if _, err := auth.DecodeSharedSecret([]byte(other)); err == nil {
			t.Errorf("%s was accepted as a shared secret", other)
		}
	}
}
