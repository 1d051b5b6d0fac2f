package dataplane

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/meshgw/meshgw/auth"
)

// clientCertificate returns the verified certificate of a client; nil if it presented none.
func clientCertificate(state tls.ConnectionState) *auth.Certificate {
	if len(state.VerifiedChains) == 0 {
		return nil
	}
	return auth.NewCertificate(state.VerifiedChains[0][0]).ShownTo(state.ServerName)
}

// linkCertificate returns the verified certificate of the other end of a link; nil if there is no
// TLS.
func linkCertificate(c *tls.Conn) *x509.Certificate {
	if chain := c.ConnectionState().PeerCertificates; len(chain) > 0 {
		return chain[0]
	}
	return nil
}
