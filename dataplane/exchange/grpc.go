package exchange

import (
	"errors"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// GRPCCall says whether a request is a gRPC call, and when its response is due.
type GRPCCall struct {
	GRPC         bool
	GRPCDeadline time.Time      // zero = none
	GrpcWeb      grpc.WebFormat // the client's format, if its call was translated; GRPC is false then
}

// DetectGRPC sets whether the request is a gRPC call, and its deadline.
func (x *Exchange) DetectGRPC() {
	contentType, _ := x.Find(message.ContentType)
	x.GRPC = grpc.IsContentType(contentType)
	if !x.GRPC {
		return
	}
	value, count := x.Find(message.GRPCTimeout)
	if timeout, ok := grpc.ParseTimeout(value, link.MaxDeadline); ok && count == 1 {
		x.GRPCDeadline = x.Start.Add(timeout)
	}
}

// IsGRPCDeadline reports whether err means that the deadline of the call has passed.
func (c *GRPCCall) IsGRPCDeadline(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) && c.IsPastGRPCDeadline(time.Now())
}

// IsPastGRPCDeadline reports whether the deadline of the call has passed.
func (c *GRPCCall) IsPastGRPCDeadline(now time.Time) bool {
	return !c.GRPCDeadline.IsZero() && !now.Before(c.GRPCDeadline)
}

// AppendGRPCTimeout appends grpc-timeout with the remaining time of the call.
func (c *GRPCCall) AppendGRPCTimeout(b []byte) []byte {
	b = grpc.AppendTimeout(append(b, "grpc-timeout: "...), time.Until(c.GRPCDeadline))
	return append(b, "\r\n"...)
}

// GRPCErrorFields returns the headers of an error response to a gRPC call. The status is in
// grpc-status, that of HTTP is 200.
func (r *Result) GRPCErrorFields(e *problem.Error) []message.Field {
	r.GRPCStatus = e.GRPCStatus()
	fields := message.Append(nil, "content-type", []byte("application/grpc"))
	fields = message.Append(fields, "grpc-status", r.GRPCStatus.Append(nil))
	return message.Append(fields, "grpc-message", []byte(e.Detail)) // plain ASCII, which needs no escapes
}

// GRPCStatusIn returns the gRPC status in fields; Unset if there is none.
func GRPCStatusIn(fields []message.Field) grpc.Status {
	for i := range fields {
		if message.EqualFold(fields[i].Name, "grpc-status") {
			return grpc.ParseStatus(fields[i].Value)
		}
	}
	return grpc.Unset
}

// GRPCStatusFields returns the trailers of a call that the gateway ends.
func GRPCStatusFields(status grpc.Status, text string) []message.Field {
	fields := message.Append(nil, "grpc-status", status.Append(nil))
	if text != "" {
		fields = message.Append(fields, "grpc-message", []byte(text)) // plain ASCII, which needs no escapes
	}
	return fields
}

// IncompleteGRPCStatus returns the status of a call whose response ended early with err, as a
// client without a gateway would see it: by the code of the stream's reset, else UNAVAILABLE.
func IncompleteGRPCStatus(err error) grpc.Status {
	reset, ok := errors.AsType[*http2.ResetError](err)
	if !ok {
		return grpc.Unavailable
	}
	switch reset.Code {
	case http2.Cancel:
		return grpc.Canceled
	case http2.RefusedStream:
		return grpc.Unavailable
	case http2.EnhanceYourCalm:
		return grpc.ResourceExhausted
	case http2.InadequateSecurity:
		return grpc.PermissionDenied
	}
	return grpc.Internal
}

// IsForRateLimitService reports whether the request is a call of Envoy's rate limit service, or a gRPC health check,
// which may be for that service.
func (x *Exchange) IsForRateLimitService() bool {
	return x.GRPC && (string(x.Path) == routetable.RateLimitMethod || string(x.Path) == routetable.HealthCheckMethod)
}
