package edgetls

import (
	"context"
	"crypto/tls"
)

// Certificate returns the certificate that is valid for a host name or an IP address, from a file or else by ACME. It
// returns nil if there is none. An empty name asks for any certificate.
func (c *Certificates) Certificate(name string) *tls.Certificate {
	for _, pair := range c.pairs.Load().candidates(name) {
		if name == "" || pair.Leaf.VerifyHostname(name) == nil {
			return pair
		}
	}
	if c.automatic == nil {
		return nil
	}
	return c.automatic.Certificate(name)
}

// withoutChallenges answers no ACME challenge. The handshake of a challenge verifies no client certificate, and a TCP
// listener would forward the connection afterwards.
type withoutChallenges struct{ *Certificates }

func (withoutChallenges) TLSChallenge(context.Context, string) *tls.Certificate { return nil }
