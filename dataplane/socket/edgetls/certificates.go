// Package edgetls holds the certificates that listeners present to clients, and the CAs that verify
// client certificates. Both can be reloaded without interrupting connections.
package edgetls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/files"
)

// File has the paths of a certificate chain and its key, both PEM.
type File struct{ Cert, Key string }

// Automatic has certificates for names that no file has. Its methods are called during
// handshakes, with the server name that the client sent; nil = there is none.
type Automatic interface {
	// Certificate returns the certificate for a server name or an IP address. An empty name asks for
	// any one.
	Certificate(serverName string) *tls.Certificate
	// TLSChallenge returns the answer to a TLS-ALPN-01 challenge (RFC 8737).
	TLSChallenge(ctx context.Context, serverName string) *tls.Certificate
	// AwaitCertificate may block for several seconds. It returns nil if the name gets no certificate.
	AwaitCertificate(ctx context.Context, serverName string) *tls.Certificate
}

// ClientCAs says which CAs verify client certificates.
type ClientCAs interface {
	// Files returns all PEM files with CAs.
	Files() []string
	// For returns the one for a connection to serverName; empty = no certificate is requested.
	For(serverName string) string
	// RevocationFiles returns all files with revocation lists.
	RevocationFiles() []string
	// RevocationFileFor returns the file for a connection to serverName, or "" if there is none.
	RevocationFileFor(serverName string) string
}

// ClientCAFile is a PEM file with the CAs for all hosts. If it is empty, no client certificate is requested.
type ClientCAFile string

// RevocationFiles implements ClientCAs. A ClientCAFile has no revocation lists.
func (ClientCAFile) RevocationFiles() []string { return nil }

// RevocationFileFor implements ClientCAs.
func (ClientCAFile) RevocationFileFor(string) string { return "" }

// Files implements ClientCAs.
func (file ClientCAFile) Files() []string {
	if file == "" {
		return nil
	}
	return []string{string(file)}
}

// For implements ClientCAs.
func (file ClientCAFile) For(string) string { return string(file) }

// ChallengeProtocol is the ALPN protocol of handshakes in which an ACME authority verifies who
// has a name. No request follows.
const ChallengeProtocol = "acme-tls/1"

// Certificates are the certificates of listeners, chosen by SNI. They are safe for concurrent use.
type Certificates struct {
	read      func(path string) ([]byte, error)
	files     []File
	hostFiles map[string][]File // see Options.HostFiles
	clientCAs ClientCAs
	automatic Automatic // nil = there are only files
	pairs     atomic.Pointer[nameIndex]
	hostPairs atomic.Pointer[map[string][]*tls.Certificate] // by the keys of hostFiles
	trust     atomic.Pointer[clientTrust]
}

// Reload reads the files again. After an error, the listener keeps presenting its old certificates. The CAs and
// revocation lists of clients always count as they are now; see TrustError. Open connections are not affected.
func (c *Certificates) Reload() error {
	if len(c.files)+len(c.hostFiles) == 0 && c.automatic == nil {
		return errors.New("no certificate given")
	}
	pairs := make([]tls.Certificate, len(c.files))
	errs := make([]error, len(c.files))
	for i, f := range c.files {
		pair, err := files.LastValidPair(f.Cert, f.Key, c.read)
		if err != nil {
			errs[i] = fmt.Errorf("read certificate: %w", err)
		}
		pairs[i] = pair.Certificate
	}
	hostPairs, hostErr := c.readHostPairs()
	trust := c.readClientTrust()
	trustErr := trust.err
	if old := c.trust.Swap(trust); old != nil {
		trustErr = c.TrustError()
	}
	if err := errors.Join(append(errs, hostErr, trustErr)...); err != nil {
		return err
	}
	c.pairs.Store(indexNames(pairs))
	c.hostPairs.Store(&hostPairs)
	return nil
}

// Leaves returns the certificates without their chains.
func (c *Certificates) Leaves() (all []*x509.Certificate) {
	for _, pair := range c.pairs.Load().all {
		all = append(all, pair.Leaf)
	}
	for _, pairs := range *c.hostPairs.Load() {
		for _, pair := range pairs {
			all = append(all, pair.Leaf)
		}
	}
	return all
}

// Config returns TLS settings for a Listener: TLS 1.2 and 1.3, HTTP/2, HTTP/1.1 and HTTP/1.0. Client
// certificates are optional; with an invalid one the handshake fails.
func (c *Certificates) Config() *tls.Config {
	base := &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"h2", "http/1.1", "http/1.0"},
		GetCertificate: c.choose,
	}
	if len(c.clientCAs.Files()) > 0 {
		base.ClientAuth = tls.VerifyClientCertIfGiven
		base.VerifyConnection = func(state tls.ConnectionState) error {
			if base.Time != nil {
				return c.verifyClient(state, base.Time())
			}
			return c.verifyClient(state, time.Now())
		}
		base.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			now := base.Clone()
			now.GetConfigForClient = nil
			now.ClientCAs = c.poolFor(hello.ServerName)
			if now.ClientCAs == nil {
				// Without a pool, crypto/tls would accept the certificates of all CAs that the system trusts.
				now.ClientAuth = tls.NoClientCert
			}
			return now, nil
		}
	}
	if c.automatic != nil {
		base.GetConfigForClient = c.answerChallenges(base.GetConfigForClient)
	}
	return base
}

// configForClient is the type of tls.Config.GetConfigForClient.
type configForClient = func(*tls.ClientHelloInfo) (*tls.Config, error)

// answerChallenges returns settings for the handshakes of an ACME authority. Others get those
// of next, which may be nil.
func (c *Certificates) answerChallenges(next configForClient) configForClient {
	return func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == ChallengeProtocol {
			answer := c.automatic.TLSChallenge(hello.Context(), hello.ServerName)
			if answer == nil {
				return nil, errors.New("no certificate has been ordered for this name")
			}
			return &tls.Config{
				MinVersion:   tls.VersionTLS12,
				NextProtos:   []string{ChallengeProtocol},
				Certificates: []tls.Certificate{*answer},
			}, nil
		}
		if next == nil {
			return nil, nil // the settings of the listener
		}
		return next(hello)
	}
}

// verifyClient rejects a revoked client certificate. It also verifies the certificate of a resumed session
// again, so that a session ends with its CA or certificate.
func (c *Certificates) verifyClient(state tls.ConnectionState, now time.Time) error {
	if len(state.PeerCertificates) == 0 {
		return nil
	}
	if !state.DidResume {
		return c.checkRevocation(state.ServerName, state.VerifiedChains, now)
	}
	between := x509.NewCertPool()
	for _, cert := range state.PeerCertificates[1:] {
		between.AddCert(cert)
	}
	chains, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{
		Roots:         c.poolFor(state.ServerName),
		Intermediates: between,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return err
	}
	return c.checkRevocation(state.ServerName, chains, now)
}

// ofAddress returns the certificate for the IP address that a client has connected to, because it
// sends no name then; nil if there is none.
func (c *Certificates) ofAddress(hello *tls.ClientHelloInfo) *tls.Certificate {
	to, err := netip.ParseAddrPort(hello.Conn.LocalAddr().String())
	if err != nil {
		return nil // not a TCP connection
	}
	address := to.Addr().Unmap().WithZone("").String()
	for _, pair := range c.pairs.Load().candidates(address) {
		if pair.Leaf.VerifyHostname(address) == nil && hello.SupportsCertificate(pair) == nil {
			return pair
		}
	}
	if c.automatic == nil {
		return nil
	}
	return c.automatic.Certificate(address)
}

// choose returns the certificate for a handshake. Without one, the client gets the alert
// unrecognized_name.
func (c *Certificates) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if hello.ServerName == "" {
		if found := c.ofAddress(hello); found != nil {
			return found, nil
		}
	}
	if found := c.ofHost(hello); found != nil {
		return found, nil
	}
	pairs := c.pairs.Load()
	for _, pair := range pairs.candidates(hello.ServerName) {
		if hello.SupportsCertificate(pair) == nil {
			return pair, nil
		}
	}
	if c.automatic != nil {
		if found := c.automatic.Certificate(hello.ServerName); found != nil {
			return found, nil
		}
		if found := c.onDemand(hello); found != nil {
			return found, nil
		}
	}
	if len(pairs.all) == 0 {
		return nil, nil // makes the alert
	}
	return pairs.all[0], nil
}
