//go:build linux

package main

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// hostCertificate is a file with the certificate and the key of one host.
type hostCertificate struct{ Host, File string }

func certificateHost(i int) string { return fmt.Sprintf("h%d.example.com", i) }

func writeCertificates(dir string, e *extras) error {
	for i := range manyCertificates {
		c := hostCertificate{Host: certificateHost(i), File: filepath.Join(dir, fmt.Sprintf("h%d.pem", i))}
		if err := writeCertificate(c.File, c.Host); err != nil {
			return err
		}
		e.Certificates = append(e.Certificates, c)
	}
	return nil
}

// claims are like those of Keycloak. The arguments are the expiration time and the user's number.
const claims = `{"exp":%[1]d,"iat":1700000000,"auth_time":1700000000,"jti":"5b1c7e0a-%012[2]d","iss":"https://id.example",` +
	`"aud":["api","account"],"sub":"8f14e45f-%012[2]d","typ":"Bearer","azp":"web","sid":"c9f0f895-%012[2]d","acr":"1",` +
	`"allowed-origins":["https://app.example"],"realm_access":{"roles":["default-roles-shop","offline_access","reader"]},` +
	`"resource_access":{"account":{"roles":["manage-account","manage-account-links","view-profile"]}},` +
	`"scope":"openid profile email","email_verified":true,"name":"User %[2]d","preferred_username":"user%[2]d","email":"user%[2]d@example.com"}`

// writeTokens writes the file tokens with a JWT on each line, and the issuer's key as jwks.json and public.pem.
func writeTokens(dir string, e *extras) error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return err
	}
	encode := base64.RawURLEncoding.EncodeToString
	var tokens []byte
	for user := range manyUsers {
		header := encode([]byte(`{"alg":"RS256","typ":"JWT","kid":"k"}`))
		payload := encode(fmt.Appendf(nil, claims, time.Now().Add(24*time.Hour).Unix(), user))
		message := header + "." + payload
		sum := sha256.Sum256([]byte(message))
		signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
		if err != nil {
			return err
		}
		tokens = fmt.Appendf(tokens, "%s.%s\n", message, encode(signature))
	}
	e.Tokens = dir
	const keySetFormat = `{"keys":[{"kty":"RSA","kid":"k","alg":"RS256","n":%q,"e":"AQAB"}]}`
	keySet := fmt.Appendf(nil, keySetFormat, encode(key.N.Bytes()))
	publicPEM := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "tokens"), tokens, 0o600),
		os.WriteFile(filepath.Join(dir, "jwks.json"), keySet, 0o600),
		os.WriteFile(filepath.Join(dir, "public.pem"), publicPEM, 0o600),
	)
}
