package feature

import (
	"io"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// GRPCResponse returns the successful response to the gRPC call x. body is one message with its prefix.
func GRPCResponse(x *exchange.Exchange, body []byte) *Response {
	x.Result.GRPCStatus = grpc.OK
	return &Response{
		Status: 200,
		Fields: message.Append(nil, "content-type", []byte("application/grpc")),
		Stream: &grpcMessage{body},
		Length: message.Chunked,
	}
}

// grpcMessage is a body that is followed by the status OK.
type grpcMessage struct{ left []byte }

// Next implements message.Stream.
func (b *grpcMessage) Next() ([]byte, error) {
	if b.left == nil {
		return nil, io.EOF
	}
	piece := b.left
	b.left = nil
	return piece, nil
}

// Ready implements message.Stream.
func (b *grpcMessage) Ready() bool { return true }

// Trailers implements message.Stream.
func (b *grpcMessage) Trailers() []message.Field { return exchange.GRPCStatusFields(grpc.OK, "") }
