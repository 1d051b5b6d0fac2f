package admin

import (
	"bytes"
	"io"
	"net"
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// This file lets commands on the node's machine find the file with their token.

// nameTokenFile adds the path of the token file to the liveness probe's response, if the probe comes from this
// machine. A command can so find the file before it trusts the node's certificate, and at any address of the machine.
func nameTokenFile(local *Local, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isLivenessProbe := r.URL.Path == "/healthz"
		if isLivenessProbe && local.TokenFile != "" && isDirectFromThisMachine(r) {
			w.Header().Set(api.TokenFileHeader, local.TokenFile)
		}
		next.ServeHTTP(w, r)
	})
}

// isDirectFromThisMachine is like isLocal, but also accepts a connection between other addresses of this machine.
func isDirectFromThisMachine(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	isFromOwnAddr := ok && hostOf(addr.String()) == hostOf(r.RemoteAddr)
	return (isFromOwnAddr || onLoopback(r)) && isDirect(r)
}

// serverLog is the error log of the HTTP server. It drops the line about a plain request to a port with TLS, because
// each local command with the default address begins with such a request. The response already names the mistake.
type serverLog struct{ io.Writer }

// Write implements io.Writer.
func (l serverLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("client sent an HTTP request to an HTTPS server")) {
		return len(line), nil
	}
	return l.Writer.Write(line)
}
