package certfiles_test

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/certfiles"
	"github.com/meshgw/meshgw/test/pki"
)

func tree(t *testing.T, files map[string][]byte) string {
	t.Helper()
	root := t.TempDir()
	for name, data := range files {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestTheDirectoriesOfCaddyAndCertbotAreRead(t *testing.T) {
	t.Parallel()
	shop := pki.ForHosts(t, "shop.example")
	ca := pki.NewCA(t, "(STAGING) Test")
	untrusted := ca.Sign(&x509.Certificate{DNSNames: []string{"test.example"}})
	root := tree(t, map[string][]byte{
		"caddy/certificates/ca/shop.example/shop.example.crt":      shop.CertPEM(),
		"caddy/certificates/ca/shop.example/shop.example.key":      shop.KeyPEM(),
		"caddy/certificates/ca/shop.example/shop.example.json":     []byte("{}"),
		"caddy/certificates/staging/test.example/test.example.crt": untrusted.CertPEM(),
		"caddy/certificates/staging/test.example/test.example.key": untrusted.KeyPEM(),
		"caddy/pki/authorities/local/root.crt":                     ca.CertPEM(),
		"certbot/archive/shop/fullchain1.pem":                      shop.CertPEM(),
		"certbot/archive/shop/privkey1.pem":                        shop.KeyPEM(),
		"certbot/live/shop/README":                                 nil,
	})
	for _, name := range []string{"fullchain", "privkey"} {
		if err := os.Symlink("../../archive/shop/"+name+"1.pem", filepath.Join(root, "certbot/live/shop", name+".pem")); err != nil {
			t.Fatal(err)
		}
	}
	found, err := certfiles.Read([]string{filepath.Join(root, "caddy"), filepath.Join(root, "certbot")}, "")
	if err != nil || len(found.Certificates) != 2 || len(found.Staging) != 1 {
		t.Errorf("got %d certificates, skipped %v: %v", len(found.Certificates), found.Staging, err)
	}
}

func TestACertificateWithoutItsIssuerIsNoted(t *testing.T) {
	t.Parallel()
	ca := pki.NewCA(t, "Test")
	shop := ca.Sign(&x509.Certificate{DNSNames: []string{"shop.example"}})
	root := tree(t, map[string][]byte{
		"alone.crt": append(shop.CertPEM(), shop.KeyPEM()...),
		"full.crt":  append(shop.CertPEM(), ca.CertPEM()...),
		"full.key":  shop.KeyPEM(),
	})
	found, err := certfiles.Read([]string{root}, "")
	if err != nil || len(found.Certificates) != 2 || len(found.Unchained) != 1 || filepath.Base(found.Unchained[0]) != "alone.crt" {
		t.Errorf("got %d certificates, and noted %v: %v", len(found.Certificates), found.Unchained, err)
	}
}

func TestEveryUnusableFileIsNamed(t *testing.T) {
	t.Parallel()
	shop := pki.ForHosts(t, "shop.example")
	root := tree(t, map[string][]byte{
		"a/cut.crt":     shop.CertPEM()[:100],
		"a/keyless.crt": shop.CertPEM(),
		"a/other.crt":   shop.CertPEM(),
		"a/other.key":   pki.ForHosts(t, "other.example").KeyPEM(),
		"empty/README":  nil,
	})
	_, err := certfiles.Read([]string{filepath.Join(root, "a"), filepath.Join(root, "empty"), filepath.Join(root, "missing")}, "")
	for _, want := range []string{"cut.crt", "keyless.crt", "other.key", "empty has no certificates", "missing"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s in it", err, want)
		}
	}
}
