package enroll

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"time"
)

const (
	// authorityYears outlasts any mesh, because only a revocation replaces the CA.
	authorityYears = 100
	// clockSlack is how far certificates are backdated, so that nodes with a slow clock accept them.
	clockSlack = time.Hour
)

// authority is the CA of a mesh.
type authority struct {
	Certificate []byte `json:"certificate"` // DER
	Key         []byte `json:"key"`         // PKCS #8
}

// newAuthority returns a CA that is valid since 1970, so that its creator's clock does not matter.
func newAuthority(now time.Time) (authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return authority{}, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "meshgw mesh CA " + rand.Text()[:8]},
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
		NotBefore:             time.Unix(0, 0),
		NotAfter:              now.AddDate(authorityYears, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return authority{Certificate: der, Key: privateDER(key)}, err
}

func (a authority) pem() []byte { return encodePEM("CERTIFICATE", a.Certificate) }

// checkStarted returns an error if the CA is not valid yet.
func (a authority) checkStarted(now time.Time) error {
	c, err := x509.ParseCertificate(a.Certificate)
	if err == nil && now.Before(c.NotBefore) {
		err = fmt.Errorf(
			"the new CA is not valid before %s, so the clock of this node or of the node that runs the command is wrong",
			c.NotBefore.Format(time.RFC3339),
		)
	}
	return err
}

// checkClock returns an error if two clocks differ so much that the nodes could reject each other's certificates.
func checkClock(own, other time.Time) error {
	if skew := own.Sub(other).Abs(); skew > clockSlack/2 {
		return fmt.Errorf(
			"the clocks differ by %s, so certificates would be rejected: correct the wrong clock and run the command again",
			skew.Round(time.Minute),
		)
	}
	return nil
}

// issue returns the certificate of a node in PEM format.
func (a authority) issue(name string, id *Identity, now time.Time, lifetime time.Duration) ([]byte, error) {
	parent, err := x509.ParseCertificate(a.Certificate)
	if err != nil {
		return nil, err
	}
	key, err := parsePrivate[*ecdsa.PrivateKey](a.Key)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		DNSNames:              []string{name},
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		NotBefore:             now.Add(-clockSlack),
		NotAfter:              now.Add(lifetime),
	}
	if ip := net.ParseIP(name); ip != nil { // TLS checks such a name as an address
		template.IPAddresses = []net.IP{ip}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, id.signing.Public(), key)
	return encodePEM("CERTIFICATE", der), err
}

// isDue reports whether a node has to renew its certificate. That is the case after a third of the lifetime, so
// a node can be down for the other two thirds. It is also the case if the lifetime was shortened, or if the
// clock was ahead when the certificate was issued.
func isDue(c *x509.Certificate, now time.Time, lifetime time.Duration) bool {
	return now.After(renewalTime(c, lifetime)) || c.NotAfter.Sub(now) > lifetime+clockSlack/2
}

func renewalTime(c *x509.Certificate, lifetime time.Duration) time.Time {
	return c.NotAfter.Add(-lifetime / 3 * 2)
}
