package edgetls

import (
	"crypto/x509"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/internal/pemfile"
)

// RevokingCAs are ClientCAs that have certificate revocation lists.
type RevokingCAs interface {
	ClientCAs
	// RevocationFiles returns all files with revocation lists.
	RevocationFiles() []string
	// RevocationFileFor returns the file for a connection to serverName, or "" if there is none.
	RevocationFileFor(serverName string) string
}

func (c *Certificates) readRevocationLists() (map[string]*pemfile.Revocations, error) {
	all := map[string]*pemfile.Revocations{}
	cas, ok := c.clientCAs.(RevokingCAs)
	if !ok {
		return all, nil
	}
	for _, file := range cas.RevocationFiles() {
		data, err := c.read(file)
		if err == nil {
			all[file], err = pemfile.ParseRevocations(file, data)
		}
		if err != nil {
			return nil, fmt.Errorf("read revocation lists: %w", err)
		}
	}
	return all, nil
}

// checkRevocation checks the verified chains of a client against the revocation lists for serverName, if there are any.
func (c *Certificates) checkRevocation(serverName string, chains [][]*x509.Certificate, now time.Time) error {
	if cas, ok := c.clientCAs.(RevokingCAs); ok {
		if lists := (*c.revoked.Load())[cas.RevocationFileFor(serverName)]; lists != nil {
			return lists.Check(chains, now)
		}
	}
	return nil
}
