package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rsa"
	_ "crypto/sha256" // for crypto.Hash
	_ "crypto/sha512" // for crypto.Hash
	"fmt"
	"math/big"
	"slices"
)

// Algorithm is a signature algorithm of tokens (RFC 7518, section 3.1; RFC 8037). The algorithm
// "none" is not supported.
type Algorithm uint8

// The supported algorithms.
const (
	RS256 Algorithm = iota + 1
	RS384
	RS512
	PS256
	PS384
	PS512
	ES256
	ES384
	ES512
	EdDSA
	HS256
	HS384
	HS512
)

// algorithmNames returns the names of the algorithms as tokens have them, in the order of the constants.
func algorithmNames() []string {
	return []string{
		"unknown",
		"RS256", "RS384", "RS512",
		"PS256", "PS384", "PS512",
		"ES256", "ES384", "ES512",
		"EdDSA",
		"HS256", "HS384", "HS512",
	}
}

// algorithmOf returns the algorithm with exactly this name, or 0.
func algorithmOf(name string) Algorithm {
	if name == "Ed25519" {
		// Ed25519 is the newer name of EdDSA with the only curve that is supported (RFC 9864).
		return EdDSA
	}
	return Algorithm(max(0, slices.Index(algorithmNames(), name)))
}

// String returns the name of the algorithm as tokens have it.
func (a Algorithm) String() string {
	if a > HS512 {
		a = 0
	}
	return algorithmNames()[a]
}

// Algorithms is a set of algorithms. The zero Algorithms is empty.
type Algorithms uint16

// ParseAlgorithms returns the set of the named algorithms.
func ParseAlgorithms(names []string) (Algorithms, error) {
	var set Algorithms
	for _, name := range names {
		a := algorithmOf(name)
		if a == 0 {
			return 0, fmt.Errorf("algorithm %q: %w", name, ErrAlgorithm)
		}
		set |= 1 << a
	}
	return set, nil
}

// Has reports whether a is in the set.
func (s Algorithms) Has(a Algorithm) bool { return a != 0 && s&(1<<a) != 0 }

// hash is what the algorithm signs; 0 for EdDSA, which signs the message.
func (a Algorithm) hash() crypto.Hash {
	switch a {
	case RS256, PS256, ES256, HS256:
		return crypto.SHA256
	case RS384, PS384, ES384, HS384:
		return crypto.SHA384
	case RS512, PS512, ES512, HS512:
		return crypto.SHA512
	case EdDSA:
	}
	return 0
}

// curveBits is the size of the one curve that goes with the algorithm.
func (a Algorithm) curveBits() int {
	switch a {
	case ES256:
		return 256
	case ES384:
		return 384
	case ES512:
		return 521
	case RS256, RS384, RS512, PS256, PS384, PS512, EdDSA, HS256, HS384, HS512:
	}
	return 0
}

// fits reports whether the algorithm is one for the key.
func (a Algorithm) fits(key crypto.PublicKey) bool {
	switch k := key.(type) {
	case *rsa.PublicKey:
		return RS256 <= a && a <= PS512
	case *ecdsa.PublicKey:
		return a.curveBits() == k.Curve.Params().BitSize
	case ed25519.PublicKey:
		return a == EdDSA
	case SharedSecret: // no key set has this type, so a public key never serves as a secret
		return HS256 <= a && a <= HS512
	}
	return false
}

// verify reports whether signature is that of message under key, which fits.
func (a Algorithm) verify(key crypto.PublicKey, message, signature []byte) bool {
	if k, ok := key.(ed25519.PublicKey); ok {
		return ed25519.Verify(k, message, signature)
	}
	hash := a.hash()
	if secret, ok := key.(SharedSecret); ok {
		mac := hmac.New(hash.New, secret)
		mac.Write(message)
		return hmac.Equal(mac.Sum(nil), signature)
	}
	h := hash.New()
	h.Write(message)
	sum := h.Sum(nil)
	switch k := key.(type) {
	case *rsa.PublicKey:
		if PS256 <= a && a <= PS512 {
			// The salt is as long as the hash (RFC 7518, section 3.5).
			options := &rsa.PSSOptions{SaltLength: rsa.PSSSaltLengthEqualsHash}
			return rsa.VerifyPSS(k, hash, sum, signature, options) == nil
		}
		return rsa.VerifyPKCS1v15(k, hash, sum, signature) == nil
	case *ecdsa.PublicKey:
		// Both numbers at full length, none more (RFC 7518, section 3.4).
		size := (a.curveBits() + 7) / 8
		if len(signature) != 2*size {
			return false
		}
		r := new(big.Int).SetBytes(signature[:size])
		s := new(big.Int).SetBytes(signature[size:])
		return ecdsa.Verify(k, sum, r, s)
	}
	return false
}
