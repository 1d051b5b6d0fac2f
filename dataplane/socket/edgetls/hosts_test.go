package edgetls_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/routetable"
)

func TestAHostWithSeveralCertificatesShowsOneThatTheClientSupports(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ecdsaKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	check(err)
	content := map[string][]byte{}
	for name, key := range map[string]crypto.Signer{"ecdsa": ecdsaKey, "rsa": rsaKey} {
		template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"shop.test"}}
		cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		check(err)
		private, err := x509.MarshalPKCS8PrivateKey(key)
		check(err)
		content[name+".crt"] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
		content[name+".key"] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	}
	certificates, err := edgetls.New(edgetls.Options{
		Read:      func(path string) ([]byte, error) { return content[path], nil },
		HostFiles: map[string][]edgetls.File{"*.test": {{Cert: "ecdsa.crt", Key: "ecdsa.key"}, {Cert: "rsa.crt", Key: "rsa.key"}}},
		ClientCAs: new(routetable.ListenerTLS).CAs(),
	})
	check(err)
	for scheme, want := range map[tls.SignatureScheme]x509.PublicKeyAlgorithm{tls.ECDSAWithP256AndSHA256: x509.ECDSA, tls.PSSWithSHA256: x509.RSA} {
		got, err := certificates.Config().GetCertificate(&tls.ClientHelloInfo{
			ServerName: "shop.test", SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: []tls.SignatureScheme{scheme},
		})
		check(err)
		if got.Leaf.PublicKeyAlgorithm != want {
			t.Errorf("%v: got a certificate with %v", scheme, got.Leaf.PublicKeyAlgorithm)
		}
	}
}
