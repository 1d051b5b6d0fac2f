// Package pki issues certificates and revocation lists for tests.
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"testing"
	"time"
)

// Identity is a certificate with its key. It can sign other certificates.
type Identity struct {
	Cert *x509.Certificate
	Key  *ecdsa.PrivateKey
	t    testing.TB
}

// NewCA returns a self-signed identity.
func NewCA(tb testing.TB, name string) *Identity {
	tb.Helper()
	return (&Identity{t: tb}).Issue(name, 1)
}

// SelfSigned returns an identity that is made from template, as for Sign, and has signed itself.
func SelfSigned(tb testing.TB, template *x509.Certificate) *Identity {
	tb.Helper()
	return (&Identity{t: tb}).Sign(template)
}

// ForHosts returns a self-signed identity for servers and clients with these names or IP addresses. It is its own CA.
func ForHosts(tb testing.TB, hosts ...string) *Identity {
	tb.Helper()
	template := caTemplate("test")
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return SelfSigned(tb, template)
}

// Issue returns an identity that ca has signed, and that can sign other certificates. It is valid for a day.
func (ca *Identity) Issue(name string, serial int64) *Identity {
	ca.t.Helper()
	template := caTemplate(name)
	template.SerialNumber = big.NewInt(serial)
	return ca.Sign(template)
}

func caTemplate(name string) *x509.Certificate {
	return &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             time.Now().Add(-time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
}

// Sign returns an identity with a new key, which is made from template and signed by ca. Unless the template says
// otherwise, the certificate has a random serial number and expires in a day.
func (ca *Identity) Sign(template *x509.Certificate) *Identity {
	ca.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	ca.check(err)
	filled := *template
	if filled.NotAfter.IsZero() {
		filled.NotAfter = time.Now().Add(24 * time.Hour)
	}
	parent := ca.Cert
	signer := ca.Key
	if parent == nil {
		parent = &filled
		signer = key
	}
	der, err := x509.CreateCertificate(rand.Reader, &filled, parent, &key.PublicKey, signer)
	ca.check(err)
	cert, err := x509.ParseCertificate(der)
	ca.check(err)
	return &Identity{Cert: cert, Key: key, t: ca.t}
}

// Pool returns a pool that trusts this identity.
func (ca *Identity) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(ca.Cert)
	return pool
}

// Revoke returns a revocation list in PEM.
func (ca *Identity) Revoke(nextUpdate time.Time, revoked ...*Identity) []byte {
	ca.t.Helper()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: nextUpdate.Add(-48 * time.Hour), NextUpdate: nextUpdate}
	for _, id := range revoked {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: id.Cert.SerialNumber, RevocationTime: list.ThisUpdate})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca.Cert, ca.Key)
	ca.check(err)
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
}

// CertPEM returns the certificate.
func (ca *Identity) CertPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Cert.Raw})
}

// KeyPEM returns the private key.
func (ca *Identity) KeyPEM() []byte {
	ca.t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(ca.Key)
	ca.check(err)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// Pair returns the identity for a TLS configuration.
func (ca *Identity) Pair() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{ca.Cert.Raw}, PrivateKey: ca.Key, Leaf: ca.Cert}
}

func (ca *Identity) check(err error) {
	ca.t.Helper()
	if err != nil {
		ca.t.Fatal(err)
	}
}
