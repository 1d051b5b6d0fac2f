package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/node/settings"
)

// MeshTLS secures the links between gateways and the gossip streams with certificates of
// the mesh's own CA. The certificate of a node is bound to its name. Reloaded files apply
// to new connections. A CA file may hold several certificates, so that an old and a new
// CA are valid at once.
type MeshTLS struct {
	node   string
	files  settings.MeshTLS
	now    func() time.Time // wall clock
	loaded atomic.Pointer[meshCertificates]

	reloading sync.Mutex // keeps a slow reload from restoring older files
}

type meshCertificates struct {
	own    *x509.Certificate
	roots  []*x509.Certificate
	link   endpoints
	stream endpoints
}

// endpoints are the settings for both ends of a connection. That of the client has no
// server name yet.
type endpoints struct{ server, client *tls.Config }

// streamProtocol prevents that a gossip stream is accepted as a mesh link.
const streamProtocol = "meshgw-stream"

// LoadMeshTLS reads the certificates of the named node. Without files, MeshTLS is disabled.
func LoadMeshTLS(node string, files settings.MeshTLS, now func() time.Time) (*MeshTLS, error) {
	m := &MeshTLS{node: node, files: files, now: now}
	return m, m.Reload()
}

// Reload reads the files again. On an error, the old certificates stay in use. It rejects
// a certificate that peers would reject.
func (m *MeshTLS) Reload() error {
	if m.files == (settings.MeshTLS{}) {
		return nil
	}
	m.reloading.Lock()
	defer m.reloading.Unlock()
	trusted, err := pemfile.Certificates(m.files.CA, os.ReadFile)
	if err != nil {
		return fmt.Errorf("read mesh CA: %w", err)
	}
	if m.files.ExternalCA != "" {
		external, err := pemfile.Certificates(m.files.ExternalCA, os.ReadFile)
		if err != nil {
			return fmt.Errorf("read mesh CA: %w", err)
		}
		external = slices.DeleteFunc(external, func(c *x509.Certificate) bool {
			return slices.ContainsFunc(trusted, c.Equal)
		})
		trusted = append(trusted, external...)
	}
	roots := pool(trusted)
	pair, err := pemfile.Pair(m.files.Cert, m.files.Key, os.ReadFile)
	if err != nil {
		return fmt.Errorf("read mesh certificate: %w", err)
	}
	chain, err := x509.ParseCertificates(bytes.Join(pair.Certificate[1:], nil))
	if err != nil {
		return fmt.Errorf("read mesh certificate: %w", err)
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options := x509.VerifyOptions{
			DNSName:       m.node,
			Roots:         roots,
			Intermediates: pool(chain),
			KeyUsages:     []x509.ExtKeyUsage{usage},
		}
		if m.files.Auto {
			options.CurrentTime = m.now() // the clock by which the node issues its certificate
		}
		if _, err := pair.Leaf.Verify(options); err != nil {
			return fmt.Errorf("mesh certificate %s is not valid for node %s: %w", m.files.Cert, m.node, err)
		}
	}
	m.loaded.Store(&meshCertificates{
		own:    pair.Leaf,
		roots:  trusted,
		link:   endpoints{m.serverConfig(pair, roots, "h2", "http/1.1"), m.clientConfig(pair, roots, "http/1.1")},
		stream: endpoints{m.serverConfig(pair, roots, streamProtocol), m.clientConfig(pair, roots, streamProtocol)},
	})
	return nil
}

func (m *MeshTLS) serverConfig(pair tls.Certificate, roots *x509.CertPool, protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   protocols,
		Time:         m.now,
		Certificates: []tls.Certificate{pair},
		ClientCAs:    roots,
		ClientAuth:   tls.RequireAndVerifyClientCert,
	}
}

func (m *MeshTLS) clientConfig(pair tls.Certificate, roots *x509.CertPool, protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         protocols,
		Time:               m.now,
		Certificates:       []tls.Certificate{pair},
		RootCAs:            roots,
		ClientSessionCache: tls.NewLRUClientSessionCache(0),
	}
}

func pool(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool
}

// Enabled reports whether there are certificates.
func (m *MeshTLS) Enabled() bool { return m.loaded.Load() != nil }

// Certificates returns the certificate of this node and those of the CA; none if MeshTLS
// is disabled.
func (m *MeshTLS) Certificates() (own *x509.Certificate, roots []*x509.Certificate) {
	if loaded := m.loaded.Load(); loaded != nil {
		return loaded.own, slices.Clone(loaded.roots)
	}
	return nil, nil
}

// LinkServer returns the settings of the mesh listener; nil without certificates.
func (m *MeshTLS) LinkServer() *tls.Config {
	if !m.Enabled() {
		return nil
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return m.loaded.Load().link.server, nil },
	}
}

// LinkClient returns the settings for a link to the named node; nil without certificates.
func (m *MeshTLS) LinkClient(node string) *tls.Config {
	loaded := m.loaded.Load()
	if loaded == nil {
		return nil
	}
	config := loaded.link.client.Clone()
	config.ServerName = node
	return config
}

// StreamServer returns the settings for incoming gossip streams. MeshTLS must be enabled.
func (m *MeshTLS) StreamServer() *tls.Config { return m.loaded.Load().stream.server }

// StreamClient returns the settings for a gossip stream to the named node, or to any node
// of the mesh if node is empty. MeshTLS must be enabled.
func (m *MeshTLS) StreamClient(node string) *tls.Config {
	config := m.loaded.Load().stream.client.Clone()
	config.ServerName = node
	if node != "" {
		return config
	}
	config.ClientSessionCache = nil  // the cache is keyed by the server name, which is empty here
	config.InsecureSkipVerify = true // VerifyConnection checks everything except the name
	config.VerifyConnection = func(s tls.ConnectionState) error {
		options := x509.VerifyOptions{
			Roots:         config.RootCAs,
			Intermediates: pool(s.PeerCertificates[1:]),
			CurrentTime:   m.now(),
			KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		}
		_, err := s.PeerCertificates[0].Verify(options)
		return err
	}
	return config
}
