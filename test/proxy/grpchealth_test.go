package proxy_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

func TestChecksByGRPCTakeEndpointsOutAndBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		ln := n.listenAnywhere()
		server, state := grpc.NewServer(), health.NewServer()
		healthpb.RegisterHealthServer(server, state)
		go server.Serve(ln)
		t.Cleanup(server.Stop)
		state.SetServingStatus("orders.v1.Orders", healthpb.HealthCheckResponse_SERVING)

		const often = routetable.Duration(200 * time.Millisecond)
		spec := &routetable.Spec{}
		for name, service := range map[string]string{"whole": "", "orders": "orders.v1.Orders", "strange": "nobody.knows.This"} {
			spec.Upstreams = append(spec.Upstreams, routetable.Upstream{
				Name: name, Protocol: "h2c", Endpoints: []routetable.Endpoint{{URL: "http://" + ln.Addr().String()}},
				HealthCheck: &routetable.HealthCheck{GRPC: &routetable.GRPCCheck{Service: service}, Interval: often, Timeout: often},
			})
		}
		g := n.startGateway(dataplane.Config{}, spec)
		are := func(whole, orders, strange string) func() bool {
			want := map[string]string{"whole": whole, "orders": orders, "strange": strange}
			return func() bool {
				for _, e := range g.Upstreams() {
					if e.State != want[e.Upstream] {
						return false
					}
				}
				return true
			}
		}
		poll.True(t, func() bool { return len(g.Verdicts()) == 3 })
		poll.True(t, are("closed", "closed", "unhealthy"))
		state.SetServingStatus("orders.v1.Orders", healthpb.HealthCheckResponse_NOT_SERVING)
		poll.True(t, are("closed", "unhealthy", "unhealthy"))
		poll.True(t, func() bool { // the log says why
			log := g.log.String()
			return strings.Contains(log, "not serving") && strings.Contains(log, `grpc-status \"5\"`)
		})
		state.SetServingStatus("orders.v1.Orders", healthpb.HealthCheckResponse_SERVING)
		poll.True(t, are("closed", "closed", "unhealthy"))
	})
}
