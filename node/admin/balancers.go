package admin

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
)

// This file adapts the admin port to the health checks of load balancers.

func isProbePath(path string) bool { return path == "/healthz" || path == "/readyz" }

// probeWithOptions serves OPTIONS for a health probe as GET, because it is the default method of HAProxy's check.
func probeWithOptions(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions && isProbePath(r.URL.Path) {
			r = r.Clone(r.Context())
			r.Method = http.MethodGet
		}
		next.ServeHTTP(w, r)
	})
}

// proxiedConn is a connection that may begin with a header of the PROXY protocol.
type proxiedConn interface {
	// HasProxyHeader reports whether it did. The result is valid after the first read.
	HasProxyHeader() bool
}

type connKey struct{}

// withConn is the ConnContext callback of http.Server.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// hasProxyHeader reports whether the connection of r began with a PROXY header.
func hasProxyHeader(r *http.Request) bool {
	conn, ok := r.Context().Value(connKey{}).(proxiedConn)
	return ok && conn.HasProxyHeader()
}
