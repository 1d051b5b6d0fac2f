package auth

import (
	"crypto/x509"
	"strings"
	"time"
)

// Certificate holds the names of a client certificate, which the TLS stack has verified. It
// is immutable.
type Certificate struct {
	names      []string
	expires    time.Time
	serverName string
	text       *lazyText
}

// NewCertificate reads a verified client certificate. Its names are its subject alternative
// names only (RFC 9525, section 2): DNS names in lower case, email addresses, IP addresses
// and URIs.
func NewCertificate(leaf *x509.Certificate) *Certificate {
	c := &Certificate{expires: leaf.NotAfter, text: &lazyText{leaf: leaf}}
	for _, name := range leaf.DNSNames {
		c.names = append(c.names, strings.ToLower(name))
	}
	c.names = append(c.names, leaf.EmailAddresses...)
	for _, ip := range leaf.IPAddresses {
		c.names = append(c.names, ip.String())
	}
	for _, uri := range leaf.URIs {
		c.names = append(c.names, uri.String())
	}
	return c
}

// ShownTo returns the certificate as a client has shown it in a connection to serverName.
func (c *Certificate) ShownTo(serverName string) *Certificate {
	return &Certificate{c.names, c.expires, serverName, c.text}
}

// ServerName returns the host for which the certificate was verified; empty = the client has named none.
func (c *Certificate) ServerName() string { return c.serverName }

// Names returns the subject alternative names. The caller must not change them.
func (c *Certificate) Names() []string { return c.names }

// Valid reports whether the certificate has not expired at now. A connection may stay open
// for longer than the certificate is valid.
func (c *Certificate) Valid(now time.Time) bool { return !now.After(c.expires) }
