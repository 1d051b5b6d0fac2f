package forward_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/proxytest"
)

func TestAGRPCCallThatFailsOverHTTP1NamesTheProtocolKey(t *testing.T) {
	g := proxytest.Start(t, proxytest.Config{
		Routes: `routes: [{name: app, upstream: "${SERVICE}"}]`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status, err := strconv.Atoi(r.URL.Path[1:])
			if err != nil {
				panic(http.ErrAbortHandler)
			}
			http.Error(w, "no", status)
		}),
	})
	h2 := &http.Transport{Protocols: new(http.Protocols)}
	h2.Protocols.SetUnencryptedHTTP2(true)
	defer h2.CloseIdleConnections()
	g.Client.Transport = h2
	for path, isNamed := range map[string]bool{"/505": true, "/close": true, "/401": false} {
		got := g.Get(path, "Content-Type: application/grpc")
		if strings.Contains(got.Header.Get("Grpc-Message"), "protocol: h2") != isNamed {
			t.Errorf("%s: got %d with %v", path, got.Status, got.Header)
		}
	}
	if got := g.Get("/404", "Content-Type: application/grpc"); got.Status != 404 {
		t.Errorf("got %d with %v, which a gRPC client does not take for UNIMPLEMENTED", got.Status, got.Header)
	}
	if got := g.Get("/505"); got.Status != 505 || got.Body != "no\n" {
		t.Errorf("got %d %q for a request that is no gRPC call", got.Status, got.Body)
	}
}
