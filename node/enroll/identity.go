package enroll

import (
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
)

// Identity has the private keys of a node.
type Identity struct {
	signing    *ecdsa.PrivateKey // for TLS and for signed messages
	decryption *ecdh.PrivateKey  // for the keys that a revocation distributes
}

// NewIdentity generates the keys of a node.
func NewIdentity() (*Identity, error) {
	signing, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	decryption, err := ecdh.X25519().GenerateKey(rand.Reader)
	return &Identity{signing, decryption}, err
}

// PEM encodes the keys. The first result is an ordinary TLS key file.
func (id *Identity) PEM() (signing, decryption []byte) {
	return encodePEM("PRIVATE KEY", privateDER(id.signing)), encodePEM("PRIVATE KEY", privateDER(id.decryption))
}

// ParseIdentity decodes the results of Identity.PEM.
func ParseIdentity(signing, decryption []byte) (*Identity, error) {
	first, _ := pem.Decode(signing)
	second, _ := pem.Decode(decryption)
	if first == nil || second == nil {
		return nil, errors.New("a private key is not in PEM format")
	}
	var id Identity
	var errs [2]error
	id.signing, errs[0] = parsePrivate[*ecdsa.PrivateKey](first.Bytes)
	id.decryption, errs[1] = parsePrivate[*ecdh.PrivateKey](second.Bytes)
	return &id, errors.Join(errs[:]...)
}

func parsePrivate[K any](der []byte) (K, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	key, ok := parsed.(K)
	if err == nil && !ok {
		err = fmt.Errorf("a private key has the unexpected type %T", parsed)
	}
	return key, err
}

func privateDER(key any) []byte {
	der, _ := x509.MarshalPKCS8PrivateKey(key) // never fails for the key types of this package
	return der
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func (id *Identity) publicKey() []byte {
	der, _ := x509.MarshalPKIXPublicKey(id.signing.Public()) // never fails for ECDSA
	return der
}

func (id *Identity) fingerprint() string { return fingerprint(id.publicKey()) }

// fingerprint returns the SHA-256 hash of data in hexadecimal.
func fingerprint(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func parsePublic(der []byte) (*ecdsa.PublicKey, error) {
	parsed, _ := x509.ParsePKIXPublicKey(der)
	if key, ok := parsed.(*ecdsa.PublicKey); ok && key.Curve == elliptic.P256() {
		return key, nil
	}
	return nil, errors.New("the node's key is not an ECDSA P-256 key")
}

// The purposes of signatures. A signature for one purpose is not valid for another purpose, or in TLS.
const (
	forPin     = "meshgw pin 1\x00"
	forOrder   = "meshgw rotation order 1\x00"
	forReceipt = "meshgw rotation receipt 1\x00"
)

// signed is a JSON document with the signature of a node.
type signed struct {
	Body      []byte `json:"body"`
	Signer    string `json:"signer"` // the fingerprint of the signing key
	Signature []byte `json:"signature"`
}

func (id *Identity) sign(purpose string, document any) (signed, error) {
	body, err := json.Marshal(document)
	if err != nil {
		return signed{}, err
	}
	hash := sha256.Sum256(append([]byte(purpose), body...))
	signature, err := ecdsa.SignASN1(rand.Reader, id.signing, hash[:])
	return signed{Body: body, Signer: id.fingerprint(), Signature: signature}, err
}

// verify checks that the node of signer has signed the document, and decodes the document.
func (s signed) verify(purpose string, signer pin, document any) error {
	key, err := parsePublic(signer.SigningKey)
	if err != nil {
		return err
	}
	if hash := sha256.Sum256(append([]byte(purpose), s.Body...)); !ecdsa.VerifyASN1(key, hash[:], s.Signature) {
		return fmt.Errorf("the message is not signed with the key that is pinned for %s", signer.Name)
	}
	return json.Unmarshal(s.Body, document)
}

// encryptFor encrypts a message for the node of a pin with HPKE (RFC 9180).
func encryptFor(to pin, info string, message []byte) ([]byte, error) {
	key, err := parseEncryptionKey(to.EncryptionKey)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(info), message)
}

func parseEncryptionKey(key []byte) (hpke.PublicKey, error) {
	return hpke.DHKEM(ecdh.X25519()).NewPublicKey(key)
}

func (id *Identity) decrypt(info string, ciphertext []byte) ([]byte, error) {
	key, err := hpke.NewDHKEMPrivateKey(id.decryption)
	if err != nil {
		return nil, err
	}
	return hpke.Open(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(info), ciphertext)
}
