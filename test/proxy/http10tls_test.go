package proxy_test

import (
	"crypto/tls"
	"io"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
)

// curl --http1.0 offers only this protocol in its TLS handshake.
func TestAClientThatOffersOnlyHTTP10IsServedOverTLS(t *testing.T) {
	t.Parallel()
	g := startSecureGateway(t, dataplane.Config{}, toUpstream(startRecorder(t, okay).addr), serverTLS(t))
	c := tls.Client(g.dial(t).Conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.0"}})
	if _, err := io.WriteString(c, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(got), "HTTP/1.1 200") {
		t.Errorf("got %q, %v", got, err)
	}
}
