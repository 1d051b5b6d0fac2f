// Package access decides who may use the HTTP port.
package access

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/internal/text/textfile"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/files"
)

// Settings name the files. All may be "".
type Settings struct {
	Tokens    string // a token per line
	Cert, Key string
	ClientCA  string
}

// Guard lets in who has a token or a certificate, or everybody if neither is asked for.
type Guard struct {
	tokens    *files.Value[map[digest]bool] // nil if there are none
	certified bool                          // certificates are asked for
	// TLS is for the listener; nil for none.
	TLS *tls.Config
}

type digest = [sha256.Size]byte

// New returns the guard for the port at address. It refuses one that would open the port to strangers.
func New(address string, s Settings, log *slog.Logger) (*Guard, error) {
	g := &Guard{certified: s.ClientCA != ""}
	if s.Tokens == "" && s.ClientCA == "" && !loopback(address) {
		return nil, fmt.Errorf("others can reach %s: set --tokens or --tls-client-ca, or listen on 127.0.0.1", address)
	}
	var err error
	if s.Tokens != "" {
		read := func() (map[digest]bool, error) { return readTokens(s.Tokens) }
		if g.tokens, err = files.ReadAccess(log, read, s.Tokens); err != nil {
			return nil, fmt.Errorf("--tokens: %w", err)
		}
	}
	if (s.Cert == "") != (s.Key == "") || (s.ClientCA != "" && s.Cert == "") {
		return nil, errors.New("--tls-cert and --tls-key go together, and --tls-client-ca needs them")
	}
	if s.Cert == "" {
		return g, nil
	}
	cert, err := files.Read(log, func() (*tls.Certificate, error) {
		c, err := pemfile.Pair(s.Cert, s.Key, os.ReadFile)
		return &c, err
	}, s.Cert, s.Key)
	if err != nil {
		return nil, fmt.Errorf("--tls-cert: %w", err)
	}
	g.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert.Get(), nil }}
	if s.ClientCA != "" {
		if g.TLS.ClientCAs, err = pemfile.Pool(s.ClientCA, os.ReadFile); err != nil {
			return nil, fmt.Errorf("--tls-client-ca: %w", err)
		}
		// A client without a certificate may have a token, or may ask only for the health.
		g.TLS.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return g, nil
}

// Allows decides by the header field Authorization and the state of the connection, nil without TLS.
func (g *Guard) Allows(authorization []byte, state *tls.ConnectionState) bool {
	if g.tokens == nil && !g.certified {
		return true
	}
	if g.certified && state != nil && len(state.VerifiedChains) > 0 {
		return true
	}
	const scheme = "bearer "
	if g.tokens == nil || len(authorization) <= len(scheme) {
		return false
	}
	if !strings.EqualFold(string(authorization[:len(scheme)]), scheme) {
		return false
	}
	return g.tokens.Get()[sha256.Sum256(authorization[len(scheme):])]
}

func readTokens(path string) (map[digest]bool, error) {
	data, err := files.ReadText(path)
	if err != nil {
		return nil, err
	}
	tokens := map[digest]bool{}
	for line := range strings.Lines(data) {
		line = textfile.Trim(line)
		if line != "" && line[0] != '#' {
			tokens[sha256.Sum256([]byte(line))] = true
		}
	}
	if len(tokens) == 0 {
		return nil, fmt.Errorf("%s: has no token", path)
	}
	return tokens, nil
}

func loopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	isLoopback := host == "localhost" || (ip != nil && ip.IsLoopback())
	return err == nil && isLoopback
}
