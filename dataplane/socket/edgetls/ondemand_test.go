package edgetls_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/test/pki"
)

// slowAuthority has a certificate only on demand, after 14 seconds.
type slowAuthority struct{ pair tls.Certificate }

func (*slowAuthority) Certificate(string) *tls.Certificate { return nil }

func (*slowAuthority) TLSChallenge(context.Context, string) *tls.Certificate { return nil }

func (a *slowAuthority) AwaitCertificate(context.Context, string) *tls.Certificate {
	time.Sleep(14 * time.Second)
	return &a.pair
}

func TestTheWaitForACertificateDoesNotCountAgainstTheHandshake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		id := pki.SelfSigned(t, &x509.Certificate{DNSNames: []string{"shop.example"}, NotAfter: time.Now().Add(time.Hour)})
		certificates, err := edgetls.New(edgetls.Options{Automatic: &slowAuthority{id.Pair()}, ClientCAs: edgetls.ClientCAFile("")})
		if err != nil {
			t.Fatal(err)
		}
		certificates, err = edgetls.New(edgetls.Options{ClientCAs: edgetls.ClientCAFile(""), Shared: certificates}) // as a listener with tls.auto does
		if err != nil {
			t.Fatal(err)
		}
		server, client := net.Pipe()
		defer server.Close()
		go func() {
			conn := tls.Client(client, &tls.Config{ServerName: "shop.example", InsecureSkipVerify: true})
			_, _ = conn.Read(make([]byte, 1)) // shakes hands, and ends when the server closes
		}()
		if err := server.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if err := tls.Server(server, certificates.Config()).Handshake(); err != nil {
			t.Error(err)
		}
	})
}
