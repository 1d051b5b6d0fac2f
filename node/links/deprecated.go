package links

import (
	"context"
	"crypto/tls"
	"net"
)

// handshake replaces Check for the callers that set Secure instead.
func (c Config) handshake(ctx context.Context, node, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if secure := c.Secure(node); secure != nil {
		return tls.Client(conn, secure).HandshakeContext(ctx)
	}
	return nil
}
