package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/internal/pemfile"
)

// LoadTLS returns the TLS settings of the port for clients. If clientCA is set, clients must present a certificate.
func LoadTLS(cert, key, clientCA string) (*edgetls.Certificates, *tls.Config, error) {
	certificates, err := edgetls.New(edgetls.Options{
		Files:     []edgetls.File{{Cert: cert, Key: key}},
		ClientCAs: edgetls.ClientCAFile(clientCA),
	})
	if err != nil {
		return nil, nil, err
	}
	config := certificates.Config()
	if clientCA != "" {
		config.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return certificates, config, nil
}

var errSeen = errors.New("only its certificate was wanted")

// CheckClientCA returns an error if the client CA has signed the node's mesh certificate, which the node presents at the
// address link.
func CheckClientCA(ctx context.Context, clientCA, link string) error {
	pool, err := pemfile.Pool(clientCA, os.ReadFile)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", link)
	if err != nil {
		return fmt.Errorf("compare the CA of clients with that of the mesh: %w", err)
	}
	defer conn.Close() //nolint:errcheck // nothing was sent
	isOfMesh := false
	err = tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, // nothing is sent; the certificate is only looked at
		VerifyConnection: func(s tls.ConnectionState) error {
			between := x509.NewCertPool()
			for _, cert := range s.PeerCertificates[1:] {
				between.AddCert(cert)
			}
			leaf := s.PeerCertificates[0]
			_, err := leaf.Verify(x509.VerifyOptions{
				Roots:         pool,
				Intermediates: between,
				KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
				CurrentTime:   leaf.NotBefore, // the certificate may have expired
			})
			isOfMesh = err == nil
			return errSeen
		},
	}).HandshakeContext(ctx)
	switch {
	case isOfMesh:
		return fmt.Errorf(
			"%s contains the mesh CA, so clients could impersonate a node: create a separate CA with: meshgw cert ca --out clients-ca.pem --out-key clients-ca-key.pem",
			clientCA,
		)
	case !errors.Is(err, errSeen):
		return fmt.Errorf("compare the CA of clients with that of the mesh: %w", err)
	}
	return nil
}
