package forward

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
)

// responseOutcome returns the outcome of a response for the endpoint. For a gateway
// every response is a success, unless it found no usable endpoint itself.
func (fw *Forwarder) responseOutcome(x *exchange.Exchange) failover.OutcomeKind {
	if x.GRPC {
		x.Result.GRPCStatus = exchange.GRPCStatusIn(x.Attempt.Response.Fields)
	}
	switch {
	case x.Attempt.Endpoint.Gateway != "":
	case x.Result.GRPCStatus == grpc.Unavailable:
		return failover.Unavailable
	default:
		return endpoint.StatusOutcome(x.Attempt.Response.Status)
	}
	switch remoteGatewayError(x) {
	case problem.NoHealthyUpstream, problem.CircuitOpen:
		return failover.Unavailable
	}
	return failover.OK
}

// isServerError reports whether an endpoint has answered with status 500, or with a gRPC status of the same meaning.
func isServerError(x *exchange.Exchange) bool {
	status := x.Result.GRPCStatus
	isGRPCError := x.GRPC && (status == grpc.Internal || status == grpc.Unknown || status == grpc.DataLoss)
	return x.Attempt.Endpoint.Gateway == "" && (x.Attempt.Response.Status == 500 || isGRPCError)
}

// isBusy reports whether an endpoint has answered with status 503 and Retry-After.
func isBusy(x *exchange.Exchange) bool {
	_, count := message.Named(x.Attempt.Response.Fields, "retry-after")
	return x.Attempt.Endpoint.Gateway == "" && x.Attempt.Response.Status == 503 && count > 0
}

// isThrottled reports whether an endpoint has answered with status 429, or with the gRPC status of the same meaning.
func isThrottled(x *exchange.Exchange) bool {
	return x.Attempt.Endpoint.Gateway == "" &&
		(x.Attempt.Response.Status == 429 || (x.GRPC && x.Result.GRPCStatus == grpc.ResourceExhausted))
}
