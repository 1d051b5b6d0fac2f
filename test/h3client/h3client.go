// Package h3client is an HTTP/3 client for tests.
package h3client

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// New returns a client that sends from the loopback address from. It is closed when the test ends. It may be called
// from any goroutine.
func New(tb testing.TB, config *tls.Config, from string) *http3.Transport {
	tb.Helper()
	socket, listenErr := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)})
	if listenErr != nil {
		tb.Error(listenErr)
		return &http3.Transport{TLSClientConfig: config}
	}
	transport := &quic.Transport{Conn: socket}
	client := &http3.Transport{
		TLSClientConfig:    config,
		DisableCompression: true,
		Dial: func(ctx context.Context, addr string, secure *tls.Config, settings *quic.Config) (*quic.Conn, error) {
			to, err := net.ResolveUDPAddr("udp", addr)
			if err != nil {
				return nil, err
			}
			return transport.Dial(ctx, to, secure, settings)
		},
	}
	tb.Cleanup(func() {
		_ = client.Close()
		_ = transport.Close()
		_ = socket.Close()
	})
	return client
}
