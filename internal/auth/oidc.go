package auth

import (
	"encoding/json"
	"errors"
	"strings"
)

// maxClientSecret is the length of the longest client secret in bytes.
const maxClientSecret = 1024

// ParseClaims returns the claims of a JSON object by name, in the form of Token.Claim. It verifies nothing.
func ParseClaims(data []byte) (map[string][]string, error) {
	all, err := parseObject(data)
	if err != nil {
		return nil, err
	}
	return flatten(all), nil
}

func flatten(all map[string]json.RawMessage) map[string][]string {
	claims := make(map[string][]string, len(all))
	wantsAll := func(string) bool { return true }
	visitClaims("", all, wantsAll, func(path string, value json.RawMessage) { claims[path] = claimValues(value) })
	return claims
}

// ParseClientSecret returns the OAuth client secret in the content of a file, without the space around it. It rejects
// private keys, key sets and password files, so that a route cannot have them sent to a provider.
func ParseClientSecret(content []byte) (string, error) {
	secret := strings.TrimSpace(strings.TrimPrefix(string(content), "\uFEFF"))
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if secret == "" || len(secret) > maxClientSecret || strings.ContainsFunc(secret, isUnprintable) {
		return "", errors.New("expected a client secret, which is one line of up to 1024 ASCII characters")
	}
	if _, err := ParsePasswords([]byte(secret)); err == nil && strings.Contains(secret, ":") {
		return "", errors.New("expected a client secret, got a password file")
	}
	if secret[0] == '{' && json.Valid([]byte(secret)) {
		return "", errors.New("expected a client secret, got a JSON object")
	}
	return secret, nil
}

// ClientSecret is a client secret in a secret of the mesh.
type ClientSecret struct {
	Issuer string `json:"issuer"` // the only provider that may get the secret; if it is empty, any provider may
	Secret string `json:"client_secret"`
}

// Encode returns the content of the secret of the mesh. The issuer is part of the content, so only somebody who knows
// the client secret can change the issuer.
func (c ClientSecret) Encode() string {
	content, _ := json.Marshal(c) // strings always encode
	return string(content)
}

// DecodeClientSecret reads the result of Encode, or a client secret without an issuer.
func DecodeClientSecret(content []byte) (c ClientSecret, err error) {
	if json.Unmarshal(content, &c) != nil || c.Issuer == "" {
		c = ClientSecret{Secret: string(content)}
	}
	c.Secret, err = ParseClientSecret([]byte(c.Secret))
	return c, err
}
