package enroll

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"time"
)

// validAt returns the CA's certificate in PEM format. A CA of release 0.4.0 is not valid yet if its creator's clock
// was ahead. It is then signed again with an earlier start, which leaves the certificates of all nodes valid.
func (a authority) validAt(now time.Time) ([]byte, error) {
	c, err := x509.ParseCertificate(a.Certificate)
	if err != nil || !now.Before(c.NotBefore) {
		return a.pem(), err
	}
	key, err := parsePrivate[*ecdsa.PrivateKey](a.Key)
	if err != nil {
		return nil, err
	}
	c.NotBefore = time.Unix(0, 0)
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	return encodePEM("CERTIFICATE", der), err
}
