package edgetls

import (
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/files"
)

func (c *Certificates) readHostPairs() (map[string][]*tls.Certificate, error) {
	byHost := map[string][]*tls.Certificate{}
	byFile := map[File]*tls.Certificate{}
	for _, host := range slices.Sorted(maps.Keys(c.hostFiles)) {
		for _, f := range c.hostFiles[host] {
			if byFile[f] == nil {
				pair, err := files.LastValidPair(f.Cert, f.Key, c.read)
				if err != nil {
					return nil, fmt.Errorf("read certificate of %s: %w", host, err)
				}
				byFile[f] = &pair.Certificate
			}
			byHost[host] = append(byHost[host], byFile[f])
		}
	}
	return byHost, nil
}

// ofHost returns the certificate that is bound to the server name of a client, or nil. Of several certificates, it
// returns the first that the client supports.
func (c *Certificates) ofHost(hello *tls.ClientHelloInfo) *tls.Certificate {
	byHost := *c.hostPairs.Load()
	if len(byHost) == 0 {
		return nil
	}
	rest := strings.ToLower(hello.ServerName)
	found := byHost[rest]
	for more := true; found == nil && more; {
		if _, rest, more = strings.Cut(rest, "."); more {
			found = byHost["*."+rest]
		}
	}
	if len(found) == 0 {
		return nil
	}
	if len(found) > 1 {
		for _, pair := range found {
			if hello.SupportsCertificate(pair) == nil {
				return pair
			}
		}
	}
	return found[0]
}
