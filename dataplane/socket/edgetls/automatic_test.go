package edgetls_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/pki"
)

// issue returns a certificate that signs itself. by is its serial number, to tell it from others.
func issue(t *testing.T, by int64, names ...string) tls.Certificate {
	t.Helper()
	template := &x509.Certificate{SerialNumber: big.NewInt(by), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	return pki.SelfSigned(t, template).Pair()
}

func save(t *testing.T, c tls.Certificate) edgetls.File {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	f := edgetls.File{Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
	for name, block := range map[string]*pem.Block{f.Cert: {Type: "CERTIFICATE", Bytes: c.Certificate[0]}, f.Key: {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(name, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// automatic has certificates by name, and one for challenges.
type automatic map[string]tls.Certificate

func (a automatic) Certificate(name string) *tls.Certificate {
	if c, ok := a[name]; ok {
		return &c
	}
	return nil
}

func (a automatic) TLSChallenge(_ context.Context, name string) *tls.Certificate {
	return a.Certificate("challenge for " + name)
}

// handshake returns the serial number of the certificate that a client is shown.
func handshake(t *testing.T, config *tls.Config, name string, protocols ...string) (int64, error) {
	t.Helper()
	server, client := net.Pipe()
	defer server.Close()
	defer client.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = tls.Server(server, config).Handshake()
		_ = server.Close()
	}()
	defer func() { <-done }()
	c := tls.Client(client, &tls.Config{ServerName: name, NextProtos: protocols, InsecureSkipVerify: true})
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	return c.ConnectionState().PeerCertificates[0].SerialNumber.Int64(), nil
}

func TestFilesWinOverAutomaticCertificates(t *testing.T) {
	t.Parallel()
	const byFile, byACME, byChallenge = 1, 2, 3
	file := save(t, issue(t, byFile, "file.example"))
	auto := automatic{
		"file.example": issue(t, byACME, "file.example"), "shop.example": issue(t, byACME, "shop.example"),
		"challenge for shop.example": issue(t, byChallenge, "shop.example"),
	}
	for name, tt := range map[string]struct {
		files     []edgetls.File
		ask       string
		protocols []string
		want      int64 // 0 = the handshake fails
	}{
		"a name of both":                {[]edgetls.File{file}, "file.example", nil, byFile},
		"an automatic name":             {[]edgetls.File{file}, "shop.example", []string{"h2"}, byACME},
		"an unknown name":               {[]edgetls.File{file}, "else.example", nil, byFile},
		"an unknown name without files": {nil, "else.example", nil, 0},
		"an automatic one, no files":    {nil, "shop.example", nil, byACME},
		"a challenge":                   {[]edgetls.File{file}, "shop.example", []string{"acme-tls/1"}, byChallenge},
		"an unknown challenge":          {[]edgetls.File{file}, "file.example", []string{"acme-tls/1"}, 0},
	} {
		certificates, err := edgetls.New(edgetls.Options{Files: tt.files, Automatic: auto, ClientCAs: edgetls.ClientCAFile("")})
		if err != nil {
			t.Fatal(err)
		}
		got, err := handshake(t, certificates.Config(), tt.ask, tt.protocols...)
		if got != tt.want || (err == nil) != (tt.want != 0) {
			t.Errorf("%s: got certificate %d and %v, want %d", name, got, err, tt.want)
		}
	}
}

func TestAClientWithoutANameGetsTheCertificateOfTheAddress(t *testing.T) {
	t.Parallel()
	needs.LoopbackAddresses(t)
	first, second := issue(t, 1, "file.example"), issue(t, 2, "127.0.0.2")
	auto := automatic{"": issue(t, 3, "any.example"), "127.0.0.3": issue(t, 4, "127.0.0.3")}
	certificates, err := edgetls.New(edgetls.Options{
		Files: []edgetls.File{save(t, first), save(t, second)}, Automatic: auto, ClientCAs: edgetls.ClientCAFile(""),
	})
	if err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]int64{"127.0.0.1": 1, "127.0.0.2": 2, "127.0.0.3": 4} {
		l, err := tls.Listen("tcp", address+":0", certificates.Config())
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			if c, err := l.Accept(); err == nil {
				_ = c.(*tls.Conn).Handshake()
				_ = c.Close()
			}
		}()
		c, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.ConnectionState().PeerCertificates[0].SerialNumber.Int64(); got != want {
			t.Errorf("%s shows certificate %d, want %d", address, got, want)
		}
		_, _ = c.Close(), l.Close()
		<-done
	}
}

func TestWithoutAnyCertificateThereIsNoListener(t *testing.T) {
	t.Parallel()
	if _, err := edgetls.New(edgetls.Options{ClientCAs: edgetls.ClientCAFile("")}); err == nil || !strings.Contains(err.Error(), "no certificate") {
		t.Errorf("got %v", err)
	}
}

func (automatic) AwaitCertificate(context.Context, string) *tls.Certificate { return nil }
