package dial

import (
	"context"
	"fmt"
	"net"
)

type preambleKey struct{}

// WithPreamble returns a context for a connection that begins with the given bytes, before any TLS handshake.
// A preamble that ctx already has is kept.
func WithPreamble(ctx context.Context, preamble []byte) context.Context {
	if ctx.Value(preambleKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, preambleKey{}, preamble)
}

// sendPreamble writes the preamble of ctx, if there is one, to a new connection. It closes c after an error.
func sendPreamble(ctx context.Context, c net.Conn) error {
	preamble, _ := ctx.Value(preambleKey{}).([]byte)
	if len(preamble) == 0 {
		return nil
	}
	if _, err := c.Write(preamble); err != nil { // it fits into the socket's empty buffer
		_ = c.Close()
		return fmt.Errorf("dial: %w", err)
	}
	return nil
}
