package admin_test

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"golang.org/x/net/netutil"
)

// Scripts and proxies keep connections that they don't use. The next client is
// answered all the same, though the port holds no more than these.
func TestIdleConnectionsDoNotShutOutTheNextClient(t *testing.T) {
	t.Parallel()
	const held = 100
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	url := serve(t, netutil.LimitListener(ln, held), &node{}, nil, false)
	for i := range held + 1 {
		transport := &http.Transport{}
		t.Cleanup(transport.CloseIdleConnections)
		resp, err := (&http.Client{Transport: transport, Timeout: 5 * time.Second}).Get(url + "/healthz")
		if err != nil {
			t.Fatalf("client %d: %v", i+1, err)
		}
		_, _ = io.Copy(io.Discard, resp.Body) // or the client closes the connection
		resp.Body.Close()
	}
}
