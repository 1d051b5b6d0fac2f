package http3

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/test/h3client"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

// site has a service, and the files with which nodes serve it over HTTP/3.
type site struct {
	t         *testing.T
	dir       string
	identity  *pki.Identity
	cert, key string // files
	routes    string
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t, dir: t.TempDir(), identity: pki.ForHosts(t, "127.0.0.1", "shop.test")}
	s.cert = s.write("cert.pem", s.identity.CertPEM())
	s.key = s.write("key.pem", s.identity.KeyPEM())
	handlers := http.NewServeMux()
	handlers.HandleFunc("/", serve)
	handlers.HandleFunc("/unread", func(http.ResponseWriter, *http.Request) { <-t.Context().Done() })
	service := httptest.NewServer(handlers)
	t.Cleanup(service.Close)
	s.routes = fmt.Sprintf("upstreams: [{name: shop, endpoints: [%q]}]\nroutes: [{name: shop, upstream: shop, max_body: 1GiB}]\n", service.URL)
	return s
}

// serve responds with the checksum of the request's body.
func serve(w http.ResponseWriter, r *http.Request) { io.WriteString(w, checksum(r.Body)) }

func noise(size int64) io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{}), size) }

func checksum(r io.Reader) string {
	hash := sha256.New()
	if _, err := io.Copy(hash, r); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *site) write(name string, content []byte) (path string) {
	s.t.Helper()
	path = filepath.Join(s.dir, name)
	check(s.t, os.WriteFile(path, content, 0o600))
	return path
}

// config describes a node with --http3. A busy machine must neither shed requests nor take a node for failed.
func (s *site) config(name string, args ...string) nodetest.Config {
	common := []string{"--https", "127.0.0.1:0", "--http3", "--tls-cert", s.cert, "--tls-key", s.key, "--shed-cpu", "0", "--profile", "wan"}
	return nodetest.Config{Name: name, Dir: s.dir, Args: slices.Concat(common, args)}
}

func (s *site) start(name string, args ...string) *nodetest.Node {
	s.t.Helper()
	n := nodetest.Start(s.t, s.config(name, args...))
	n.Apply(s.routes)
	return n
}

func (s *site) trusting() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: s.identity.Pool(), ServerName: "shop.test"}
}

func (s *site) client(config *tls.Config) http.RoundTripper {
	return h3client.New(s.t, config, "127.0.0.1")
}

// post uploads a body, and fails unless the service has received exactly that body.
func (s *site) post(client http.RoundTripper, addr string, size int64) (http.Header, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), poll.Patience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+addr, noise(size))
	if err != nil {
		return nil, err
	}
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(noise(size)), nil }
	response, err := client.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && string(body) != checksum(noise(size)) {
		err = fmt.Errorf("got %s: %s", response.Status, body)
	}
	return response.Header, err
}
