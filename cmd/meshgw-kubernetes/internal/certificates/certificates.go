// Package certificates reads certificates as nodes do. Many objects share a listener, and nodes do not open one that
// has a certificate which they cannot read: so such a certificate must not reach them.
package certificates

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/internal/pemfile"
)

// CAKey is the key of a Secret or ConfigMap that has the certificates of authorities.
const CAKey = "ca.crt"

// CheckCAs returns why nodes would refuse the value of CAKey.
func CheckCAs(text string) error {
	_, err := pemfile.Certificates(CAKey, func(string) ([]byte, error) { return []byte(text), nil })
	return err
}

// Checker remembers which Secrets have a valid certificate: a thousand RSA keys take a second to check, and every change
// of an endpoint asks again. It is not safe for concurrent use. A nil Checker remembers nothing.
type Checker struct {
	known map[version]error
}

type version struct{ uid, resource string }

// maxKnown bounds what is remembered of Secrets that have changed or gone. A mesh takes a tenth as many certificates.
const maxKnown = 100_000

// Check returns why nodes would refuse the certificate and key of a Secret.
func (c *Checker) Check(s *corev1.Secret) error {
	if c == nil {
		return check(s)
	}
	at := version{string(s.UID), s.ResourceVersion}
	err, isKnown := c.known[at]
	if !isKnown {
		if c.known == nil || len(c.known) >= maxKnown {
			c.known = map[version]error{}
		}
		err = check(s)
		c.known[at] = err
	}
	return err
}

func check(s *corev1.Secret) error {
	_, err := pemfile.Pair(corev1.TLSCertKey, corev1.TLSPrivateKeyKey, func(key string) ([]byte, error) { return s.Data[key], nil })
	return err
}
