package endpoint

import (
	"crypto/tls"
	"crypto/x509"
	"sync/atomic"
)

// certificates are the certificates of TLS connections to an endpoint, for the status.
type certificates struct {
	server atomic.Pointer[x509.Certificate] // last presented by the endpoint; may be nil
	client *x509.Certificate                // presented to the endpoint; may be nil
}

// record notes the certificates of connections with cfg.
func (c *certificates) record(cfg *tls.Config) {
	if len(cfg.Certificates) > 0 {
		c.client = cfg.Certificates[0].Leaf
	}
	verify := cfg.VerifyConnection
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		c.server.Store(state.PeerCertificates[0]) // a server always has one
		if verify == nil {
			return nil
		}
		return verify(state)
	}
}

// Certificates returns the certificate that the endpoint has last presented, and the one
// that is presented to it. Either may be nil.
func (e *Endpoint) Certificates() (server, client *x509.Certificate) {
	return e.certs.server.Load(), e.certs.client
}
