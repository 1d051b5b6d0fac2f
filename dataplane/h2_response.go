package dataplane

import (
	"errors"
	"io"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Inform implements Downstream.
func (f *downstreamH2) Inform(status int, fields []message.Field) {
	block := http2.AppendStatus(nil, status)
	for _, field := range f.server.headers.InterimFields(fields) {
		block = http2.AppendField(block, field.Name, field.Value)
	}
	_ = f.stream.SendHead(block, false, false) // an error shows again with the response
}

// Send implements Downstream.
func (f *downstreamH2) Send(x *exchange.Exchange, r *exchange.Response) {
	if x.Result.Problem != nil && x.Result.Status == exchange.StatusClientClosed {
		f.finish(exchange.ErrClientClosed)
		return
	}
	if r.WantsConnLogin() { // HTTP/2 has no connection logins; browsers and curl ask again over HTTP/1.1
		f.finish(nil)
		f.stream.Reset(http2.HTTP11Required)
		return
	}
	if f.server.draining.Load() {
		f.conn.conn.Leave()
	}
	if services := f.server.http3.announced.Load(); services != nil {
		services.announce(x, r)
	}
	// A response that begins early shows that the client may take its time with the body.
	if early := r.Stream != nil && x.Attempt.IsUploading(); early || x.ClientPause() != exchange.DefaultClientPause {
		f.limitPauses(!early && !x.GRPC)
	} else {
		f.conn.client.allowLongerPause(exchange.DefaultClientPause)
	}
	body := r.Body
	if x.IsHead() || !message.HasBody(r.Status) {
		body = nil
	}
	err := f.sendHead(r, r.Stream == nil && len(body) == 0)
	switch {
	case err != nil:
	case r.Stream != nil:
		err = f.sendStream(r)
	case len(body) > 0:
		if len(body) > budget.SmallSize {
			f.conn.client.prepareWrite(x, r.Length)
		}
		err = f.stream.WriteLast(body)
	}
	// The client has the error response; RFC 9113, section 8.1.1, also requires a stream error.
	if f.stream.Head.Forbidden {
		f.stream.Violated()
	}
	f.finish(err)
}

// sendHead sends the head, along with the first bytes of the body.
func (f *downstreamH2) sendHead(r *exchange.Response, end bool) error {
	b := http2.AppendStatus(f.x.Scratch.Output[:0], r.Status)
	for i := range r.Fields {
		switch field := &r.Fields[i]; field.ID {
		// Only HTTP/1.1 has these fields.
		case message.Connection, message.TransferEncoding, message.Upgrade, message.HopByHop:
		default:
			b = http2.AppendField(b, field.Name, field.Value)
		}
	}
	if r.Prepared != nil {
		b = http2.AppendValue(append(b, r.Prepared.Block...), f.x.RequestID)
	}
	if sendsLength(r) {
		b = http2.AppendLength(b, r.Length)
	}
	f.x.Scratch.Output = b
	return f.stream.SendHead(b, true, end)
}

// sendStream writes the body as it arrives, and the trailers.
func (f *downstreamH2) sendStream(r *exchange.Response) error {
	for {
		if !r.Stream.Ready() {
			f.stream.Flush()
		}
		piece, err := r.Stream.Next()
		switch {
		case errors.Is(err, io.EOF):
			if rest := f.grpcMessages.Rest(); len(rest) > 0 {
				_, _ = f.stream.Write(rest) // an error shows with the trailers
			}
			return f.sendTrailers(r.Stream.Trailers())
		case err != nil && f.x.IsGRPCDeadline(err):
			return f.sendTrailers(exchange.GRPCStatusFields(grpc.DeadlineExceeded, ""))
		case err != nil && f.disconnect.HasClosed():
			return exchange.ErrClientClosed // the upstream exchange was ended because of that
		case err != nil && f.x.GRPC: // the status tells gRPC clients whether to retry
			const text = "The upstream's response ended early."
			// The response is incomplete even if this fails.
			_ = f.sendTrailers(exchange.GRPCStatusFields(exchange.IncompleteGRPCStatus(err), text))
			return &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		case err != nil:
			return &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		}
		f.x.Result.BytesOut += int64(len(piece))
		f.conn.client.prepareWrite(&f.x, r.Length)
		boost(&f.x, r.Stream, f.conn.client.Conn)
		if f.x.GRPC {
			var held []byte
			held, piece = f.grpcMessages.Add(piece)
			if _, err = f.stream.Write(held); err != nil {
				return err
			}
		} else if f.x.Result.BytesOut == r.Length && f.x.Attempt.HTTP2 == nil { // over HTTP/1.1 nothing can follow
			return f.stream.WriteLast(piece)
		}
		if _, err = f.stream.Write(piece); err != nil {
			return err
		}
	}
}

// sendTrailers ends the body.
func (f *downstreamH2) sendTrailers(trailers []message.Field) error {
	if status := exchange.GRPCStatusIn(trailers); f.x.GRPC && status != grpc.Unset {
		f.x.Result.GRPCStatus = status
	}
	b := f.x.Scratch.Output[:0]
	for i := range trailers {
		if trailers[i].AllowedInTrailer() || (f.x.GRPC && trailers[i].ID == message.Underscored) {
			b = http2.AppendField(b, trailers[i].Name, trailers[i].Value)
		}
	}
	f.x.Scratch.Output = b
	if len(b) == 0 {
		return f.stream.WriteLast(nil)
	}
	return f.stream.SendTrailers(b)
}
