package proxy_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/proxytest"
)

func TestAReloadReadsTheTLSFilesOfUpstreamsAgain(t *testing.T) {
	t.Parallel()
	server := pki.ForHosts(t, "127.0.0.1")
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.TLS.PeerCertificates[0].DNSNames[0], " at ", r.RemoteAddr)
	}))
	service.TLS = &tls.Config{Certificates: []tls.Certificate{server.Pair()}, ClientAuth: tls.RequireAnyClientCert}
	service.StartTLS()
	t.Cleanup(service.Close)
	dir := t.TempDir()
	save := func(name string, content []byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	saveClient := func(name string) {
		t.Helper()
		client := pki.ForHosts(t, name)
		save("cert.pem", client.CertPEM())
		save("key.pem", client.KeyPEM())
	}
	saveClient("first.test")
	g := proxytest.Start(t, proxytest.Config{Routes: fmt.Sprintf(`
upstreams: [{name: shop, endpoints: [%q], tls: {ca: %[2]s/ca.pem, cert: %[2]s/cert.pem, key: %[2]s/key.pem}}]
routes: [{name: shop, upstream: shop}]`, service.URL, dir)})
	reload := func() proxytest.Response {
		t.Helper()
		if err := g.Server.ReloadUpstreamTLS(); err != nil {
			t.Fatal(err)
		}
		return g.Get("/")
	}

	if got := reload(); got.Status < 500 {
		t.Errorf("without the CA file: got %d", got.Status)
	}
	save("ca.pem", pki.NewCA(t, "another").CertPEM())
	if got := reload(); got.Status < 500 {
		t.Errorf("with another CA: got %d", got.Status)
	}
	save("ca.pem", server.CertPEM())
	first := reload()
	if !strings.HasPrefix(first.Body, "first.test") {
		t.Fatalf("with the right CA: got %d %s", first.Status, first.Body)
	}
	save("ca.pem", server.CertPEM())
	if got := reload(); got.Body != first.Body {
		t.Errorf("with the same content: got %s, want the connection of %s", got.Body, first.Body)
	}

	save("ca.pem", []byte("half a file"))
	if err := g.Server.ReloadUpstreamTLS(); err == nil || !strings.Contains(err.Error(), "upstream shop: read CA") {
		t.Errorf("with an invalid CA file: got the error %v", err)
	}
	if got := g.Get("/"); got.Status != 200 {
		t.Errorf("with an invalid CA file: got %d, want the old CA to stay in use", got.Status)
	}

	save("ca.pem", server.CertPEM())
	saveClient("second.test")
	if got := reload(); !strings.HasPrefix(got.Body, "second.test") {
		t.Errorf("with a new client certificate: got %d %s", got.Status, got.Body)
	}
}
