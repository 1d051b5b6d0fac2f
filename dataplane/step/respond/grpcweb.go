package respond

import (
	"cmp"
	"errors"
	"io"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// nameGRPCWeb gives the response of a gRPC service the content type that the client of gRPC-Web expects. It reports
// whether the body has to be translated, too.
func nameGRPCWeb(x *exchange.Exchange) bool {
	if x.GrpcWeb == grpc.NotWeb {
		return false
	}
	fields := x.Attempt.Response.Fields
	x.Scratch.Tally.WebStatus = exchange.GRPCStatusIn(fields)
	for i := range fields {
		if fields[i].ID == message.ContentType && grpc.IsContentType(fields[i].Value) {
			fields[i].Value = x.GrpcWeb.ContentType(fields[i].Value)
			return true
		}
	}
	return false
}

// grpcWebBody is the body of a gRPC service's response, as gRPC-Web has it.
type grpcWebBody struct {
	message.Stream
	format grpc.WebFormat
	status *grpc.Status // gets the status from the trailers
	ended  bool
}

// Next implements message.Stream.
func (b *grpcWebBody) Next() ([]byte, error) {
	if b.ended {
		return nil, io.EOF
	}
	piece, err := b.Stream.Next()
	if errors.Is(err, io.EOF) {
		b.ended = true
		*b.status = cmp.Or(exchange.GRPCStatusIn(b.Stream.Trailers()), *b.status)
		piece = grpc.WebTrailers(message.AppendTrailers(nil, b.Stream.Trailers()))
		err = nil
	}
	return b.format.Encode(piece), err
}

// Ready implements message.Stream.
func (b *grpcWebBody) Ready() bool { return b.ended || b.Stream.Ready() }

// Trailers implements message.Stream.
func (b *grpcWebBody) Trailers() []message.Field { return nil }
