package auth_test

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/meshgw/meshgw/internal/auth"
)

func TestTokensOfAnotherLibraryVerify(t *testing.T) {
	i := newIssuer()
	private := func(alg string) any {
		switch i.kid(alg) {
		case "rsa":
			return i.rsa
		case "ed":
			return i.ed
		}
		return i.ec[alg]
	}
	claims, err := json.Marshal(good())
	if err != nil {
		t.Fatal(err)
	}
	for _, alg := range []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"} {
		key := jose.JSONWebKey{Key: private(alg), KeyID: alg, Algorithm: alg, Use: "sig"}
		data, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
		if err != nil {
			t.Fatal(err)
		}
		set, err := auth.ParseKeySet(data)
		if err != nil {
			t.Fatalf("%s: %v in %s", alg, err, data)
		}
		signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(alg), Key: key}, nil)
		if err != nil {
			t.Fatal(err)
		}
		signed, err := signer.Sign(claims)
		if err != nil {
			t.Fatal(err)
		}
		token, err := signed.CompactSerialize()
		if err != nil {
			t.Fatal(err)
		}
		keys := new(auth.Keys)
		keys.Set(set)
		if _, err := keys.Verify(verified, start, []byte(token), policy(t, alg)); err != nil {
			t.Errorf("%s: %v", alg, err)
		}
	}
}

func TestOnlyThePublicPartOfAKeyCounts(t *testing.T) {
	i := newIssuer()
	for _, more := range []string{`"x5c":["damaged"]`, `"x5t":"?"`, `"d":"AQAB"`, `"x5u":"http://[::1"`} {
		damaged := strings.ReplaceAll(string(i.keySet), `"kid":"rsa"`, `"kid":"rsa",`+more)
		set, err := auth.ParseKeySet([]byte(damaged))
		if err != nil || set.Len() != 5 {
			t.Errorf("%s: got %d keys, %v, want 5", more, set.Len(), err)
		}
	}
}

// RFC 7518, section 3.5: the salt is as long as the hash.
func TestAShortSaltIsRefused(t *testing.T) {
	i := newIssuer()
	token := i.token("PS256", nil, good())
	sum := sha256.Sum256([]byte(token[:strings.LastIndexByte(token, '.')]))
	signature, err := rsa.SignPSS(rand.Reader, i.rsa, crypto.SHA256, sum[:], &rsa.PSSOptions{SaltLength: 8})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := i.verify.Verify(verified, start, []byte(swapSignature(token, signature)), policy(t, "PS256")); !errors.Is(err, auth.ErrSignature) {
		t.Errorf("got %v, want ErrSignature", err)
	}
}
