//go:build !linux

package socket

import (
	"context"
	"net"
)

// Connect is DialContext of a net.Dialer without TCP keep-alive.
func Connect(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, address)
}
