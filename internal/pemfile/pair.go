package pemfile

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
)

// Pair returns the certificate chain of one file with the key of another file, or of the
// same one. It puts the chain in order: first the certificate of the key, then each issuer.
func Pair(certPath, keyPath string, read Reader) (tls.Certificate, error) {
	chain, err := Certificates(certPath, read)
	if err != nil {
		return tls.Certificate{}, err
	}
	data, err := read(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := privateKeyIn(keyPath, data)
	if err != nil {
		return tls.Certificate{}, err
	}
	if public := publicOf(key); public != nil {
		chain = sortChain(chain, public)
		if !public.Equal(chain[0].PublicKey) {
			return tls.Certificate{}, fmt.Errorf(
				"%s: the key does not match the certificate in %s, which is for %s",
				keyPath,
				certPath,
				subject(chain[0]),
			)
		}
	}
	var text bytes.Buffer
	for _, cert := range chain {
		_ = pem.Encode(&text, &pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}) // writing to a buffer cannot fail
	}
	pair, err := tls.X509KeyPair(text.Bytes(), pem.EncodeToMemory(&pem.Block{Type: key.kind, Bytes: key.data}))
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("certificate %s with key %s: %w", certPath, keyPath, err)
	}
	return pair, nil
}

// privateKeyIn returns the first private key of a file.
func privateKeyIn(path string, data []byte) (*block, error) {
	blocks, err := blocksIn(data)
	if err != nil {
		return nil, withPath(path, err)
	}
	i := slices.IndexFunc(blocks, func(b block) bool { return b.isKey() })
	if i < 0 {
		return nil, fmt.Errorf("%s: no private key found: expected -----BEGIN PRIVATE KEY-----%s",
			path, foundInstead(blocks))
	}
	switch key := &blocks[i]; {
	case key.encrypted || key.kind == "ENCRYPTED PRIVATE KEY":
		return nil, fmt.Errorf(
			"%s:%d: the key is encrypted, and the gateway cannot ask for its passphrase: remove the passphrase with openssl pkey -in %s -out NEW",
			path,
			key.line,
			path,
		)
	case key.err != nil:
		return nil, fmt.Errorf("%s:%d: %w", path, key.line, key.err)
	case key.kind == "OPENSSH PRIVATE KEY":
		return nil, fmt.Errorf(
			"%s:%d: the key is in OpenSSH format: convert it to PEM with ssh-keygen -p -m PKCS8 -f %s",
			path,
			key.line,
			path,
		)
	default:
		return key, nil
	}
}

// publicKey has the method that all public keys of the standard library share.
type publicKey interface {
	Equal(other crypto.PublicKey) bool
}

// publicOf returns the public key of a private key, or nil if the key cannot be parsed;
// crypto/tls then reports why.
func publicOf(key *block) publicKey {
	var private any
	if pkcs8, err := x509.ParsePKCS8PrivateKey(key.data); err == nil {
		private = pkcs8
	} else if ec, err := x509.ParseECPrivateKey(key.data); err == nil {
		private = ec
	} else if pkcs1, err := x509.ParsePKCS1PrivateKey(key.data); err == nil {
		private = pkcs1
	}
	signer, ok := private.(crypto.Signer)
	if !ok {
		return nil
	}
	public, _ := signer.Public().(publicKey)
	return public
}

// sortChain returns chain with the certificate of key first, each followed by its issuer.
// Unrelated certificates come last.
func sortChain(chain []*x509.Certificate, key publicKey) []*x509.Certificate {
	next := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return key.Equal(c.PublicKey) })
	if next < 0 {
		return chain
	}
	rest := slices.Clone(chain)
	out := make([]*x509.Certificate, 0, len(chain))
	for next >= 0 {
		last := rest[next]
		out = append(out, last)
		rest = slices.Delete(rest, next, next+1)
		next = slices.IndexFunc(rest, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubject, last.RawIssuer)
		})
	}
	return append(out, rest...)
}

func subject(cert *x509.Certificate) string {
	if len(cert.DNSNames) > 0 {
		return cert.DNSNames[0]
	}
	return cert.Subject.String()
}
