package forward

import (
	"errors"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// translateGRPCWeb turns a call by gRPC-Web into one by gRPC, if the upstream speaks HTTP/2 and so may be a gRPC service.
// For the client it remains a POST: it gets errors of the gateway with HTTP statuses, and translates these itself.
func translateGRPCWeb(x *exchange.Exchange) *problem.Error {
	contentType, _ := x.Find(message.ContentType)
	format, native := grpc.ParseWebContentType(contentType)
	if format == grpc.NotWeb || x.Target.Upstream.Protocol == routetable.HTTP1 {
		return nil
	}
	x.GrpcWeb = format
	value, _ := x.Find(message.GRPCTimeout)
	if timeout, ok := grpc.ParseTimeout(value, link.MaxDeadline); ok {
		x.Scratch.Tally.WebDeadline = x.Start.Add(timeout)
	}
	for i := range x.Fields {
		if x.Fields[i].ID == message.ContentType {
			x.Fields[i].Value = native
		}
	}
	x.Fields = message.Append(x.Fields, "te", []byte("trailers"))
	if format != grpc.WebText {
		return nil
	}
	return decodeGRPCWeb(x)
}

// maxWebText is the largest base64 body of a call by gRPC-Web: it holds the 4 MiB that gRPC services accept as a message.
const maxWebText = 6 << 20

// decodeGRPCWeb reads the whole body, which is base64, and decodes it.
func decodeGRPCWeb(x *exchange.Exchange) *problem.Error {
	text, err := x.ReadBody(maxWebText + 1)
	switch {
	case errors.Is(err, exchange.ErrOutOfMemory):
		return new(exchange.OutOfMemory())
	case err != nil:
		return bodyError(errors.Join(errReadBody, err))
	case len(text) > maxWebText:
		return new(problem.BodyTooLarge())
	}
	messages, err := grpc.DecodeWebText(text)
	if err != nil {
		return problem.Invalid(400, "The request body is not valid base64.")
	}
	x.Body = nil
	x.Buffered = messages
	x.Length = int64(len(messages))
	x.Result.BytesIn = int64(len(text))
	return nil
}
