package listeners

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/pki"
)

// authority is a CA of a test.
type authority struct{ *pki.Identity }

func newAuthority(t *testing.T) *authority {
	t.Helper()
	return &authority{pki.NewCA(t, "test")}
}

func (a *authority) save(t *testing.T, path string) {
	t.Helper()
	if err := os.WriteFile(path, a.CertPEM(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// issue makes a leaf for name that ends at end.
func (a *authority) issue(t *testing.T, name string, end time.Time, usage x509.ExtKeyUsage) tls.Certificate {
	t.Helper()
	return a.Sign(&x509.Certificate{
		DNSNames: []string{name}, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: end,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}).Pair()
}

// savePair saves a leaf and its key, as PEM.
func savePair(t *testing.T, pair tls.Certificate, path string) settings.Certificate {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	c := settings.Certificate{Cert: path + ".crt", Key: path + ".key"}
	for name, block := range map[string]*pem.Block{c.Cert: {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, c.Key: {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(name, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// connected returns the two ends of a connection.
func connected(t *testing.T) (a, b net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if b, err = net.Dial("tcp", ln.Addr().String()); err == nil {
		a, err = ln.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return a, b
}

func TestAllPortsAreOpenedAndClosed(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	pair := savePair(t, ca.issue(t, "gw.test", time.Now().Add(time.Hour), x509.ExtKeyUsageServerAuth), filepath.Join(t.TempDir(), "gw"))
	const free = "127.0.0.1:0"
	l := FromSettings{listen: func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }, now: time.Now}
	err := l.openAdmin(free, settings.AdminTLS{Certificate: pair})
	if err == nil {
		err = l.openForClients(settings.Listen{
			HTTP: free, HTTPS: free, Certificates: []settings.Certificate{pair},
			More: []settings.MoreListener{{Name: "internal", Address: free}},
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	if len(l.certificates) != 2 || len(l.ForRequests) != 3 || l.ForRequests[0].TLS != nil || l.ForRequests[1].TLS == nil || l.ForRequests[2].Name != "internal" {
		t.Errorf("got %+v with %d certificates", l.ForRequests, len(l.certificates))
	}
	taken := FromSettings{listen: l.listen}
	if err := taken.openForClients(settings.Listen{HTTP: l.Bound.HTTP}); err == nil || !strings.Contains(err.Error(), "listen for http: ") {
		t.Errorf("a port in use: %v", err)
	}
	l.Close()
	for _, addr := range []string{l.Bound.Admin, l.Bound.HTTP, l.Bound.HTTPS, l.Bound.More["internal"]} {
		if c, err := net.Dial("tcp", addr); err == nil {
			c.Close()
			t.Errorf("%s is still open", addr)
		}
	}
}

func TestClientsAreVerifiedByTheCAThatHolds(t *testing.T) {
	dir := t.TempDir()
	ours, theirs := newAuthority(t), newAuthority(t)
	ca, later := filepath.Join(dir, "ca.pem"), time.Now().Add(time.Hour)
	ours.save(t, ca)
	server := savePair(t, ours.issue(t, "gw.test", later, x509.ExtKeyUsageServerAuth), filepath.Join(dir, "gw"))
	certs, err := edgetls.New(edgetls.Options{Files: []edgetls.File{edgetls.File(server)}, ClientCAs: edgetls.ClientCAFile(ca)})
	if err != nil {
		t.Fatal(err)
	}
	client := ours.issue(t, "client.test", later, x509.ExtKeyUsageClientAuth)
	sessions, config := tls.NewLRUClientSessionCache(4), certs.Config()
	// handshake returns how many certificates the server verified, and whether
	// it resumed a session.
	handshake := func(show []tls.Certificate, cache tls.ClientSessionCache) (verified int, resumed bool, err error) {
		a, b := connected(t)
		defer a.Close()
		defer b.Close()
		roots := x509.NewCertPool()
		roots.AddCert(ours.Cert)
		gateway := tls.Server(a, config)
		done := make(chan error, 1)
		go func() {
			err := gateway.Handshake()
			if err == nil {
				_, err = gateway.Write([]byte("x")) // behind the tickets
			}
			a.Close()
			done <- err
		}()
		c := tls.Client(b, &tls.Config{
			ServerName: "gw.test", RootCAs: roots, ClientSessionCache: cache,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				if len(show) == 0 {
					return new(tls.Certificate), nil
				}
				return &show[0], nil // whatever the server asks for
			},
		})
		_, _ = c.Read(make([]byte, 1))
		if err := <-done; err != nil {
			return 0, false, err
		}
		state := gateway.ConnectionState()
		return len(state.VerifiedChains), state.DidResume, nil
	}
	for _, c := range []struct {
		name     string
		show     []tls.Certificate
		verified int
		refused  bool
	}{
		{"none", nil, 0, false},
		{"ours", []tls.Certificate{client}, 1, false},
		{"another CA's", []tls.Certificate{theirs.issue(t, "client.test", later, x509.ExtKeyUsageClientAuth)}, 0, true},
		{"expired", []tls.Certificate{ours.issue(t, "client.test", time.Now().Add(-time.Minute), x509.ExtKeyUsageClientAuth)}, 0, true},
		{"a server's", []tls.Certificate{ours.issue(t, "client.test", later, x509.ExtKeyUsageServerAuth)}, 0, true},
	} {
		verified, _, err := handshake(c.show, nil)
		if verified != c.verified || (err != nil) != c.refused {
			t.Errorf("%s: verified %d, %v", c.name, verified, err)
		}
	}
	for i := range 2 {
		if verified, resumed, err := handshake([]tls.Certificate{client}, sessions); err != nil || verified != 1 || resumed != (i == 1) {
			t.Fatalf("connection %d: verified %d, resumed %v, %v", i, verified, resumed, err)
		}
	}
	theirs.save(t, ca)
	if err := certs.Reload(); err != nil {
		t.Fatal(err)
	}
	if _, resumed, err := handshake([]tls.Certificate{client}, sessions); err == nil {
		t.Errorf("a client of the CA of before was let in (resumed: %v)", resumed)
	}
	if err := os.WriteFile(ca, []byte("nothing"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := certs.Reload(); err == nil {
		t.Error("a CA file without a certificate was taken")
	}
}
