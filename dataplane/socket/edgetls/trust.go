package edgetls

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/internal/pemfile"
)

// clientTrust decides which client certificates are accepted. It is immutable.
type clientTrust struct {
	pools   map[string]*x509.CertPool       // by file
	revoked map[string]*pemfile.Revocations // by file
	err     error                           // why some of the files are unusable
}

// readClientTrust reads the CAs and revocation lists. An unusable file accepts no certificate, because the change that
// broke it may have removed a CA or revoked a client.
func (c *Certificates) readClientTrust() *clientTrust {
	t := &clientTrust{pools: map[string]*x509.CertPool{}, revoked: map[string]*pemfile.Revocations{}}
	for _, file := range c.clientCAs.Files() {
		var err error
		if t.pools[file], err = pemfile.Pool(file, c.read); err != nil {
			t.pools[file] = x509.NewCertPool()
			t.err = errors.Join(t.err, fmt.Errorf("read CA of clients: %w", err))
		}
	}
	for _, file := range c.clientCAs.RevocationFiles() {
		data, err := c.read(file)
		if err == nil {
			t.revoked[file], err = pemfile.ParseRevocations(file, data)
		}
		if err != nil {
			t.revoked[file] = new(pemfile.Revocations) // every CA lacks its list
			t.err = errors.Join(t.err, fmt.Errorf("read revocation lists: %w", err))
		}
	}
	return t
}

// TrustError returns why the last reload could not use a file with client CAs or revocation lists, or nil.
func (c *Certificates) TrustError() error {
	if err := c.trust.Load().err; err != nil {
		return fmt.Errorf("client certificates that depend on an unusable file are rejected: %w", err)
	}
	return nil
}

// poolFor returns the CAs of client certificates for a server name; nil if there are none.
func (c *Certificates) poolFor(serverName string) *x509.CertPool {
	return c.trust.Load().pools[c.clientCAs.For(serverName)]
}

// checkRevocation checks the verified chains of a client against the revocation lists for serverName, if there are any.
func (c *Certificates) checkRevocation(serverName string, chains [][]*x509.Certificate, now time.Time) error {
	if lists := c.trust.Load().revoked[c.clientCAs.RevocationFileFor(serverName)]; lists != nil {
		return lists.Check(chains, now)
	}
	return nil
}
