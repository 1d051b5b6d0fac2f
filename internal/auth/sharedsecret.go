package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

const (
	strongSecret    = 32      // bytes, as RFC 7518, section 3.2, demands for HS256
	maxSharedSecret = 4 << 10 // bytes; HMAC gains nothing from more than 128
)

var (
	errSecretText = fmt.Errorf(
		"expected a shared secret, which is one line of up to %d bytes of text in UTF-8",
		maxSharedSecret,
	)
	errPublicKey = errors.New(
		"expected a shared secret, got a key or certificate: anyone who has a public key could sign tokens with it, so use jwks instead",
	)
)

// SharedSecret is the key with which an issuer signs tokens by HMAC.
type SharedSecret []byte

// ParseSharedSecret returns the secret in a text file, without the space around it. It rejects public keys. Its errors
// do not quote the content.
func ParseSharedSecret(content []byte) (SharedSecret, error) {
	text, err := textfile.DecodeUTF8(content)
	if err != nil {
		return nil, errSecretText
	}
	secret := SharedSecret(textfile.Trim(string(text)))
	if err := secret.check(); err != nil {
		return nil, err
	}
	if bytes.ContainsFunc(secret, unicode.IsControl) {
		return nil, errSecretText
	}
	return secret, nil
}

// ParseBase64Secret is like ParseSharedSecret for a file that has the secret in base64 or base64url.
func ParseBase64Secret(content []byte) (SharedSecret, error) {
	text, err := textfile.Decode(content)
	secret, isBase64 := decodeAnyBase64(string(text))
	if err != nil || !isBase64 {
		return nil, errors.New("expected a shared secret in base64")
	}
	return secret, SharedSecret(secret).check()
}

func decodeAnyBase64(text string) (data []byte, ok bool) {
	text = strings.NewReplacer("-", "+", "_", "/").Replace(strings.Join(strings.Fields(text), ""))
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
	return data, err == nil
}

func (s SharedSecret) check() error {
	decoded, isBase64 := decodeAnyBase64(string(s))
	switch {
	case isPublicKey(s) || (isBase64 && isPublicKey(decoded)):
		return errPublicKey
	case len(s) == 0 || len(s) > maxSharedSecret:
		return errSecretText
	}
	return nil
}

// isPublicKey recognizes the forms in which keys are published: PEM, JSON Web Keys, OpenSSH and DER.
func isPublicKey(data []byte) bool {
	has := func(mark string) bool { return bytes.Contains(data, []byte(mark)) }
	marks := []string{"-----BEGIN ", "---- BEGIN ", `"kty"`, "ssh-rsa ", "ssh-ed25519 ", "ecdsa-sha2-"}
	if slices.ContainsFunc(marks, has) {
		return true
	}
	_, keyErr := x509.ParsePKIXPublicKey(data)
	_, rsaErr := x509.ParsePKCS1PublicKey(data)
	_, certErr := x509.ParseCertificate(data)
	return keyErr == nil || rsaErr == nil || certErr == nil
}

// Weakness returns a warning if s is short, and otherwise "". Such a secret is accepted, because its issuer uses it anyway.
func (s SharedSecret) Weakness() string {
	if len(s) >= strongSecret {
		return ""
	}
	return fmt.Sprintf(
		"the shared secret is shorter than %d bytes, so anyone who has a token may be able to guess it",
		strongSecret,
	)
}

// KeySet returns a key set that verifies the tokens that were signed with s.
func (s SharedSecret) KeySet() *KeySet { return &KeySet{keys: []key{{public: s}}, content: s} }

// storedSecret is the content of a secret of the mesh. No other use of a secret accepts this form, and JWTs accept no
// other form. So a route can neither send the secret to a server, nor verify tokens with a secret that others know.
type storedSecret struct {
	Secret []byte `json:"jwt_secret"`
}

// Encode returns the content of a secret of the mesh that holds s.
func (s SharedSecret) Encode() []byte {
	content, _ := json.Marshal(storedSecret{s}) // bytes always encode
	return content
}

// DecodeSharedSecret reads the result of Encode.
func DecodeSharedSecret(content []byte) (SharedSecret, error) {
	var stored storedSecret
	if json.Unmarshal(content, &stored) != nil || stored.Secret == nil {
		return nil, errors.New("the secret was not stored for JWTs: store it with meshgw secret put --jwt")
	}
	return stored.Secret, SharedSecret(stored.Secret).check()
}
