package tracing_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/test/collector"
)

// The name of the collector has no address here: only the proxy knows it.
func TestACollectorBehindAProxy(t *testing.T) {
	for scheme, variable := range map[string]string{"http": "http_proxy", "grpc": "HTTPS_PROXY"} {
		t.Run(scheme, func(t *testing.T) {
			c, asked := &collector.Collector{}, make(chan string, 8)
			var serving sync.WaitGroup
			defer serving.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			grpc, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			serving.Go(func() { _ = c.ServeGRPC(ctx, grpc) })
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked <- r.Method + " " + r.Host
				if r.Method != http.MethodConnect {
					c.ServeHTTP(w, r)
					return
				}
				server, err := net.Dial("tcp", grpc.Addr().String())
				if err != nil {
					t.Error(err)
					return
				}
				defer server.Close()
				client, _, err := http.NewResponseController(w).Hijack()
				if err != nil {
					t.Error(err)
					return
				}
				_, _ = io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n")
				var copying sync.WaitGroup
				copying.Go(func() {
					_, _ = io.Copy(server, client)
					_ = server.Close()
				})
				_, _ = io.Copy(client, server)
				_ = client.Close()
				copying.Wait()
			}))
			defer proxy.Close()
			t.Setenv(variable, proxy.URL)
			e, log, stop := start(t, scheme+"://collector.example:4317")
			e.Add(request())
			stop()
			if got := e.Stats(); got != (tracing.Stats{Exported: 3}) || len(c.Spans()) != 3 {
				t.Errorf("counted %+v: %s", got, log)
			}
			want := map[string]string{"http": "POST collector.example:4317", "grpc": "CONNECT collector.example:4317"}[scheme]
			if got := <-asked; got != want {
				t.Errorf("the proxy was asked to %s, want %s", got, want)
			}
		})
	}
}
