package dataplane

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/pemfile"
)

// clientCertificate returns the verified certificate of a client; nil if it presented none.
func clientCertificate(state tls.ConnectionState) *auth.Certificate {
	if len(state.VerifiedChains) == 0 {
		return nil
	}
	return auth.NewCertificate(state.VerifiedChains[0][0]).ShownTo(state.ServerName)
}

// RecheckClientCertificates closes the connections whose client certificate the listener would no longer accept. Call it
// after the client CAs or revocation lists of a listener may have changed, or a node was revoked. All other connections
// stay open.
func (s *Server) RecheckClientCertificates() {
	s.clients.caChanges.Add(1)
	s.clients.mu.Lock()
	certified := slices.Collect(maps.Keys(s.clients.certified))
	s.clients.mu.Unlock()
	now := s.cfg.Now()
	closed := 0
	for _, conn := range certified {
		if !conn.hasTrustedCA(now) {
			conn.abort()
			closed++
		}
	}
	if closed > 0 {
		s.log.Info().
			Int("connections", closed).
			Msg("closed the connections of clients whose certificate is no longer trusted")
	}
}

// warnOfRevocationList logs, at most once a minute, that a handshake has failed for lack of a current revocation list.
// Unlike other failed handshakes, this one needs the operator.
func (s *Server) warnOfRevocationList(err error) {
	if !errors.Is(err, pemfile.ErrNoCurrentList) {
		return
	}
	now := s.cfg.Now().Unix()
	last := s.clients.crlWarnedAt.Load()
	if now-last >= 60 && s.clients.crlWarnedAt.CompareAndSwap(last, now) {
		s.log.Warn().Err(err).Msg("refused a client certificate; update the revocation lists of the listener")
	}
}

// addCertified records that the handshake of conn has verified a client certificate.
func (c *clientConns) addCertified(conn trackedConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.certified[conn] = struct{}{}
}

// hasTrustedCA reports whether the CAs that the listener has now for the connection's server name verify the client
// certificate, and have not revoked it.
func (c *clientConn) hasTrustedCA(now time.Time) bool {
	state := c.Conn.(*tls.Conn).ConnectionState() // the connection has a certificate
	if c.isLink {                                 // links outlast the replacement of a CA, so that no request between the remaining nodes fails
		return !slices.ContainsFunc(state.VerifiedChains, c.server.cfg.LinkRevoked)
	}
	return isStillTrusted(c.listener.TLS, state, now)
}

// isStillTrusted is hasTrustedCA for a listener's settings and a handshake that has verified a client certificate.
func isStillTrusted(listener *tls.Config, state tls.ConnectionState, now time.Time) bool {
	config := configFor(listener, state.ServerName)
	if config.ClientCAs == nil {
		return false
	}
	options := x509.VerifyOptions{
		Roots:       config.ClientCAs,
		CurrentTime: now,
		KeyUsages:   []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	chain := state.VerifiedChains[0]
	if _, err := chain[len(chain)-1].Verify(options); err != nil { // checks no signature if the CA is still in the pool
		options.Intermediates = x509.NewCertPool()
		for _, cert := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}
		if state.VerifiedChains, err = chain[0].Verify(options); err != nil {
			return false
		}
	}
	state.DidResume = false // the chain has just been verified
	return config.VerifyConnection == nil || config.VerifyConnection(state) == nil
}

// configFor returns the settings that a new connection to serverName would get.
func configFor(config *tls.Config, serverName string) *tls.Config {
	if config.GetConfigForClient != nil {
		own, err := config.GetConfigForClient(&tls.ClientHelloInfo{ServerName: serverName})
		if err == nil && own != nil {
			return own
		}
	}
	return config
}

// linkCertificate returns the verified certificate of the other end of a link; nil if there is no
// TLS.
func linkCertificate(c *tls.Conn) *x509.Certificate {
	if chain := c.ConnectionState().PeerCertificates; len(chain) > 0 {
		return chain[0]
	}
	return nil
}
