package forward

import (
	"net/http"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// Other proxies negotiate HTTP/2 with an https:// service. After a move from them, pages work and gRPC calls fail, and
// gRPC clients show nothing of the service's error page. The error of such a call therefore names the missing key.

const grpcNeedsHTTP2 = " The gRPC call was sent over HTTP/1.1: " +
	"its upstream should have protocol: h2, or protocol: h2c with http://."

// isGRPCOverHTTP1 reports whether the attempt has sent a gRPC call to a service over HTTP/1.1.
func isGRPCOverHTTP1(x *exchange.Exchange) bool {
	return x.GRPC && x.Attempt.Endpoint.HTTP2 == nil && x.Attempt.Endpoint.Gateway == ""
}

// refusesGRPCOverHTTP1 reports whether the response is one that gRPC servers, or the web servers on their port, send to
// a call over HTTP/1.1. Statuses that mean something to a gRPC client, such as 401 and 503, are relayed. So is
// 404, which means UNIMPLEMENTED: clients then try another method, or do without health checks.
func refusesGRPCOverHTTP1(x *exchange.Exchange) bool {
	if !isGRPCOverHTTP1(x) {
		return false
	}
	switch x.Attempt.Response.Status {
	case http.StatusBadRequest, http.StatusMethodNotAllowed,
		http.StatusUnsupportedMediaType, http.StatusUpgradeRequired, http.StatusHTTPVersionNotSupported:
		return exchange.GRPCStatusIn(x.Attempt.Response.Fields) == grpc.Unset
	}
	return false
}

// grpcRefusal returns the record of an attempt for which refusesGRPCOverHTTP1 is true. Any client can send such a call
// to any route, so it does not count against the endpoint.
func grpcRefusal(x *exchange.Exchange) record {
	status := x.Attempt.Response.Status
	detail := "The upstream responded with status " + strconv.Itoa(status) + "." + grpcNeedsHTTP2
	return brokenOff.because(*problem.Invalid(status, detail))
}
