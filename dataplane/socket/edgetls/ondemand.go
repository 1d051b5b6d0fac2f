package edgetls

import (
	"context"
	"crypto/tls"
	"time"
)

// restOfHandshake is the time that a client has to finish a handshake that has waited for its certificate.
const restOfHandshake = 10 * time.Second

// await returns a certificate on demand, or nil.
func (c *Certificates) await(ctx context.Context, serverName string) *tls.Certificate {
	if c.automatic != nil {
		return c.automatic.AwaitCertificate(ctx, serverName)
	}
	return nil
}

// onDemand is like await, but also renews the deadline of the handshake, because the wait is not the client's fault.
func (c *Certificates) onDemand(hello *tls.ClientHelloInfo) *tls.Certificate {
	found := c.await(hello.Context(), hello.ServerName)
	if found != nil {
		// If the connection is closed, the handshake fails anyway.
		_ = hello.Conn.SetReadDeadline(time.Now().Add(restOfHandshake))
	}
	return found
}

// AwaitCertificate implements Automatic, so that a listener that shares certificates also gets them on demand.
func (shared withoutChallenges) AwaitCertificate(ctx context.Context, serverName string) *tls.Certificate {
	return shared.await(ctx, serverName)
}
