package edgetls

import (
	"crypto/x509"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/internal/pemfile"
)

func (c *Certificates) readRevocationLists() (map[string]*pemfile.Revocations, error) {
	all := map[string]*pemfile.Revocations{}
	for _, file := range c.clientCAs.RevocationFiles() {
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
	if lists := (*c.revoked.Load())[c.clientCAs.RevocationFileFor(serverName)]; lists != nil {
		return lists.Check(chains, now)
	}
	return nil
}
