package ads

import (
	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type (
	service     = discovery.AggregatedDiscoveryServiceServer
	deltaStream = discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer
	worldStream = discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer
)

// Before returns a service that serves Envoys, and hands all other clients to next.
func (s *Server) Before(next discovery.AggregatedDiscoveryServiceServer) discovery.AggregatedDiscoveryServiceServer {
	return &dispatcher{service: next, envoys: s}
}

type dispatcher struct {
	service
	envoys *Server
}

func (d *dispatcher) DeltaAggregatedResources(stream deltaStream) error {
	err := d.serveDelta(stream)
	if status.Code(err) == codes.ResourceExhausted {
		d.envoys.log.Warn().
			Err(err).
			Stringer("address", clientAddress(stream.Context())).
			Msg("a client is turned away, because its request is too large")
	}
	return err
}

func (d *dispatcher) serveDelta(stream deltaStream) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	if isEnvoy(first.GetNode()) {
		return d.envoys.serve(stream, first)
	}
	return d.service.DeltaAggregatedResources(replay(stream, first))
}

func (d *dispatcher) StreamAggregatedResources(stream worldStream) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	if isEnvoy(first.GetNode()) {
		return status.Error(codes.InvalidArgument, "meshgw-xds needs api_type: DELTA_GRPC in ads_config")
	}
	return d.service.StreamAggregatedResources(replay(stream, first))
}

func isEnvoy(node *core.Node) bool { return node.GetUserAgentName() == "envoy" }

// replayed is a stream whose first request has been read already.
type replayed[Request, Response any] struct {
	grpc.BidiStreamingServer[Request, Response]
	first *Request
}

func replay[Request, Response any](
	stream grpc.BidiStreamingServer[Request, Response], first *Request,
) *replayed[Request, Response] {
	return &replayed[Request, Response]{stream, first}
}

func (r *replayed[Request, Response]) Recv() (*Request, error) {
	if first := r.first; first != nil {
		r.first = nil
		return first, nil
	}
	return r.BidiStreamingServer.Recv()
}
