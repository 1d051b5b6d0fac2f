package e2e

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
)

// startSecure starts an endpoint with the certificate in files.
func startSecure(t *testing.T, address, cert, key string) *httptest.Server {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	_ = s.Listener.Close()
	if s.Listener, err = net.Listen("tcp", address); err != nil {
		t.Fatal(err)
	}
	s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func TestARouteFileNamesSecretsOfTheMesh(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	address := ownAddress(endpointPort)
	host, _, _ := net.SplitHostPort(address)
	cert, key := w.ownCertificate(host)
	orders := startSecure(t, address, cert, key)
	routes := w.save("routes.yaml", fmt.Appendf(nil, `upstreams: [{name: orders, endpoints: [{url: "https://%s"}], tls: {ca: "secret:orders-ca"}}]
routes:
  - {name: orders, match: [{path: /orders}], upstream: orders}
  - {name: login, match: [{path: /login}], auth: [{basic: {file: "secret:users"}}], respond: {status: 200}}
`, address))
	if out, err := w.try("meshgw", "routes", "apply", routes, "--admin", a.listen.Admin); exitCode(err) != 1 || !strings.Contains(out, "the mesh has no secret orders-ca") {
		t.Errorf("without the secrets: %v %s", err, out)
	}
	w.run("meshgw", "secret", "put", "orders-ca", cert, "--admin", b.listen.Admin)
	hash, err := bcrypt.GenerateFromPassword([]byte("apple"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	w.run("meshgw", "secret", "put", "users", w.save("users", append([]byte("ann:"), hash...)), "--admin", b.listen.Admin)
	w.run("meshgw", "routes", "apply", routes, "--wait", "all", "--admin", a.listen.Admin)
	answers := func(path string, status int, ps ...*process) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s gets %d", path, status), func() error {
			for _, p := range ps {
				if got, err := p.get(path); err != nil || got.status != status {
					return fmt.Errorf("%s: %d, %w", p.name, got.status, err)
				}
			}
			return nil
		})
	}
	answers("/orders", 200, a, b)
	answers("/login", 401, a, b) // 503 without the users

	orders.Close()
	cert, key = w.ownCertificate(host)
	startSecure(t, address, cert, key)
	w.run("meshgw", "secret", "put", "orders-ca", cert, "--admin", a.listen.Admin)
	answers("/orders", 200, a, b)

	for _, p := range []*process{a, b} {
		p.kill()
	}
	a = w.start("a")
	answers("/orders", 200, a)
	if data, err := os.ReadFile(filepath.Join(w.dir, "a", "secrets.snapshot")); err != nil || len(data) < 500 || strings.Contains(string(data), "BEGIN") {
		t.Errorf("on disk: %d bytes, %v, in plain text", len(data), err)
	}
	if out := w.run("meshgw", "secret", "list", "--admin", a.listen.Admin); !strings.Contains(out, "orders-ca") || strings.Contains(out, "BEGIN") {
		t.Errorf("list: %s", out)
	}
	w.run("meshgw", "secret", "remove", "users", "--force", "--admin", a.listen.Admin)
}
