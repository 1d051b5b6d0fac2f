package proxy_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// An application that knows its own name answers others with 400.
func TestHealthChecksAskAsTheTableSays(t *testing.T) {
	t.Parallel()
	const often = routetable.Duration(200 * time.Millisecond)
	for _, tt := range []struct {
		name, protocol string
		check          routetable.HealthCheck
		well           bool
	}{
		{"as the endpoint's URL has it", "http1", routetable.HealthCheck{Path: "/healthz"}, false},
		{"by host and field", "http1", routetable.HealthCheck{Path: "/healthz", Host: "shop.example", Headers: new(map[string]string{"x-check": "yes"})}, true},
		{"by host and field, over HTTP/2", "h2c", routetable.HealthCheck{Path: "/healthz", Host: "shop.example", Headers: new(map[string]string{"x-check": "yes"})}, true},
		{"by host alone", "http1", routetable.HealthCheck{Path: "/healthz", Host: "shop.example"}, false},
		{"by host alone, which 403 allows", "http1", routetable.HealthCheck{Path: "/healthz", Host: "shop.example", Statuses: new([]string{"200", "403"})}, true},
		{"by gRPC, which names the host too", "h2c", routetable.HealthCheck{GRPC: &routetable.GRPCCheck{}, Host: "shop.example", Headers: new(map[string]string{"x-check": "yes"})}, true},
		{"by gRPC, as the endpoint's URL has it", "h2c", routetable.HealthCheck{GRPC: &routetable.GRPCCheck{}}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			up := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Host != "shop.example":
					w.WriteHeader(http.StatusBadRequest)
				case r.Header.Get("X-Check") != "yes":
					w.WriteHeader(http.StatusForbidden)
				case strings.HasPrefix(r.URL.Path, "/grpc.health"):
					w.Header().Set("content-type", "application/grpc")
					w.Header().Set("trailer", "Grpc-Status")
					_, _ = w.Write([]byte{0, 0, 0, 0, 2, 8, 1}) // SERVING
					w.Header().Set("Grpc-Status", "0")
				}
			}))
			var protocols http.Protocols
			protocols.SetHTTP1(true)
			protocols.SetUnencryptedHTTP2(true)
			up.Config.Protocols = &protocols
			up.Start()
			t.Cleanup(up.Close)
			spec := toUpstream(addressOf(up.URL))
			tt.check.Interval, tt.check.Timeout = often, often
			spec.Upstreams[0].Protocol, spec.Upstreams[0].HealthCheck = tt.protocol, &tt.check
			g := startGateway(t, dataplane.Config{}, spec)
			want := "down"
			if tt.well {
				want = "up"
			}
			poll.Until(t, "it is found "+want, func() bool {
				said := g.Verdicts()
				return len(said) == 1 && said[0].Check.String() == want
			})
		})
	}
}
