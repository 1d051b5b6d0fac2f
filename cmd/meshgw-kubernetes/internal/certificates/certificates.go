// Package certificates validates certificates in the same way as the nodes do. Many Kubernetes objects share one
// listener, and a node refuses a listener that has an unreadable certificate. The controller therefore has to reject
// such a certificate before it reaches the nodes.
package certificates

import (
	"bytes"
	"crypto/x509"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/internal/pemfile"
)

// CAKey is the key of the CA certificates in a Secret or ConfigMap.
const CAKey = "ca.crt"

// CheckCAs returns why nodes would refuse the value of CAKey.
func CheckCAs(text string) error {
	_, err := pemfile.Certificates(CAKey, func(string) ([]byte, error) { return []byte(text), nil })
	return err
}

// CRLKey is the key of a Secret that has the revocation lists of the authorities in CAKey.
const CRLKey = "ca.crl"

// RevocationLists returns the revocation lists of a Secret in PEM, or "" if the Secret has none.
func RevocationLists(s *corev1.Secret) (string, error) {
	data := s.Data[CRLKey]
	if len(data) == 0 {
		return "", nil
	}
	if _, err := pemfile.ParseRevocations(CRLKey, data); err != nil {
		return "", err
	}
	if !bytes.Contains(data, []byte("-----BEGIN")) { // the secrets of a mesh are text
		return encode("X509 CRL", data), nil
	}
	return string(data), nil
}

// Checker caches which Secrets have a valid certificate. Checking a thousand RSA keys takes a second, and every change of an
// endpoint repeats the check. It is not safe for concurrent use. A nil Checker caches nothing.
type Checker struct {
	known map[version]verdict
}

type verdict struct {
	leaf *x509.Certificate
	err  error
}

type version struct{ uid, resource string }

// maxKnown bounds the cache, which also keeps Secrets that have changed or been deleted. It is ten times the number of
// certificates that a mesh accepts.
const maxKnown = 100_000

// Check returns why nodes would refuse the certificate and key of a Secret.
func (c *Checker) Check(s *corev1.Secret) error {
	_, err := c.Leaf(s)
	return err
}

// Leaf returns the certificate of a Secret without its chain, or why nodes would refuse the certificate and key.
func (c *Checker) Leaf(s *corev1.Secret) (*x509.Certificate, error) {
	if c == nil {
		return leaf(s)
	}
	at := version{string(s.UID), s.ResourceVersion}
	v, isKnown := c.known[at]
	if !isKnown {
		if c.known == nil || len(c.known) >= maxKnown {
			c.known = map[version]verdict{}
		}
		v.leaf, v.err = leaf(s)
		c.known[at] = v
	}
	return v.leaf, v.err
}

func leaf(s *corev1.Secret) (*x509.Certificate, error) {
	pair, err := pemfile.Pair(corev1.TLSCertKey, corev1.TLSPrivateKeyKey, func(key string) ([]byte, error) {
		return s.Data[key], nil
	})
	return pair.Leaf, err
}
