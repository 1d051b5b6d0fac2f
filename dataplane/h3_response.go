package dataplane

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/http3"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Inform implements Downstream.
func (f *downstreamH3) Inform(status int, fields []message.Field) {
	// An error shows again with the final response.
	_ = f.stream.Inform(status, eachField(f.server.headers.InterimFields(fields)))
}

// Send implements Downstream.
func (f *downstreamH3) Send(x *exchange.Exchange, r *exchange.Response) {
	if x.Result.Problem != nil && x.Result.Status == exchange.StatusClientClosed {
		f.finish(exchange.ErrClientClosed)
		return
	}
	if r.WantsConnLogin() { // HTTP/3 has no connection logins
		f.fallBack()
		return
	}
	if f.server.draining.Load() {
		f.conn.conn.GoAway()
	}
	// This renews what the client has learned over TCP.
	if services := f.server.http3.announced.Load(); services != nil {
		services.announce(x, r)
	}
	f.stream.LimitWrites(x.ClientPause())
	// An early response shows that the client may take its time with the body.
	if r.Stream != nil && x.Attempt.IsUploading() {
		f.stream.LimitReads(0)
	}
	f.stream.WriteHead(r.Status, f.headFields(r))
	if r.Stream != nil {
		f.finish(f.sendStream(r))
		return
	}
	var err error
	if !x.IsHead() && message.HasBody(r.Status) {
		err = f.stream.Write(r.Body)
	}
	if err == nil {
		err = f.stream.End(nil)
	}
	f.finish(err)
}

// fallBack makes the client repeat the request over TCP. After the reset that is meant for this, Firefox repeats only
// requests with a safe method. Browsers repeat any request after 421 (RFC 7838, section 6).
func (f *downstreamH3) fallBack() {
	switch string(f.x.Method) {
	case "GET", "HEAD", "OPTIONS":
		f.finish(nil)
		f.stream.Reset(http3.VersionFallback)
	default:
		f.stream.WriteHead(421, eachField(message.Append(nil, altSvc, []byte(altSvcClear))))
		f.finish(f.stream.End(nil))
	}
}

// headFields yields the headers of r that HTTP/3 allows, and those that are prepared.
func (f *downstreamH3) headFields(r *exchange.Response) http3.Fields {
	return func(yield func(name, value []byte) bool) {
		for i := range r.Fields {
			switch field := &r.Fields[i]; field.ID {
			// Only HTTP/1.1 has these fields.
			case message.Connection, message.TransferEncoding, message.Upgrade, message.HopByHop:
			default:
				if !yield(field.Name, field.Value) {
					return
				}
			}
		}
		if r.Prepared != nil && !yieldPrepared(r.Prepared, f.x.RequestID, yield) {
			return
		}
		if sendsLength(r) {
			yield(message.UnsafeBytes("content-length"), strconv.AppendInt(f.x.Scratch.Output[:0], r.Length, 10))
		}
	}
}

// yieldPrepared yields the headers that were prepared for HTTP/1.1. The last of them lacks its value, the request ID.
func yieldPrepared(prepared *exchange.PreparedHeaders, requestID []byte, yield func(name, value []byte) bool) bool {
	for line := range bytes.Lines(prepared.Lines) {
		line, isComplete := bytes.CutSuffix(line, []byte("\r\n"))
		name, value, _ := bytes.Cut(line, []byte(": "))
		if !isComplete {
			value = requestID
		}
		if !yield(name, value) {
			return false
		}
	}
	return true
}

func eachField(fields []message.Field) http3.Fields {
	return func(yield func(name, value []byte) bool) {
		for i := range fields {
			if !yield(fields[i].Name, fields[i].Value) {
				return
			}
		}
	}
}

// sendStream writes the body as it arrives, and the trailers. After an error the stream is reset, so that the client
// cannot take the body for complete.
func (f *downstreamH3) sendStream(r *exchange.Response) error {
	x := &f.x
	for {
		if !r.Stream.Ready() {
			_ = f.stream.Flush() // an error shows again in the next write
		}
		piece, err := r.Stream.Next()
		if err != nil {
			return f.endStream(r, err)
		}
		x.Result.BytesOut += int64(len(piece))
		if x.GRPC {
			var held []byte
			held, piece = f.grpcMessages.Add(piece)
			if err := f.stream.Write(held); err != nil {
				return err
			}
		}
		if err := f.stream.Write(piece); err != nil {
			return err
		}
	}
}

// endStream ends a response whose body has ended with err.
func (f *downstreamH3) endStream(r *exchange.Response, err error) error {
	switch {
	case errors.Is(err, io.EOF):
		if err := f.stream.Write(f.grpcMessages.Rest()); err != nil {
			return err
		}
		return f.sendTrailers(r.Stream.Trailers())
	case f.x.IsGRPCDeadline(err):
		return f.sendTrailers(exchange.GRPCStatusFields(grpc.DeadlineExceeded, ""))
	case f.disconnect.HasClosed(), f.isUploadCancelled():
		return exchange.ErrClientClosed // the upstream exchange was ended because of that
	case f.x.GRPC: // the status tells gRPC clients whether to retry
		const text = "The upstream's response ended early."
		// The response is incomplete even if this fails.
		_ = f.sendTrailers(exchange.GRPCStatusFields(exchange.IncompleteGRPCStatus(err), text))
	default:
		f.stream.CutOff()
	}
	return &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
}

// isUploadCancelled reports whether the client has aborted its body. Unlike HTTP/2, it can do so without cancelling the response.
func (f *downstreamH3) isUploadCancelled() bool {
	r := f.x.Attempt.UploadError()
	return r != nil && r.Status == exchange.StatusClientClosed
}

// sendTrailers ends the body.
func (f *downstreamH3) sendTrailers(trailers []message.Field) error {
	if len(trailers) == 0 {
		return f.stream.End(nil)
	}
	if status := exchange.GRPCStatusIn(trailers); f.x.GRPC && status != grpc.Unset {
		f.x.Result.GRPCStatus = status
	}
	return f.stream.End(eachField(slices.DeleteFunc(slices.Clone(trailers), func(t message.Field) bool {
		return !t.AllowedInTrailer() && (!f.x.GRPC || t.ID != message.Underscored)
	})))
}

// finish ends the exchange. If the client has disconnected, it first waits until the connection to the endpoint has
// been closed.
func (f *downstreamH3) finish(err error) {
	if !f.stream.StopWatching() {
		salvage(&f.x) // a hook may have postponed the disconnect
		<-f.disconnect.Done
		f.disconnect.HasClosed() // waits until SetClosed has returned, since f is reused
		if _, isIncomplete := exchange.IsIncomplete(err); err != nil && !isIncomplete {
			err = exchange.ErrClientClosed
		}
	}
	f.server.finish(&f.x, err)
	f.conn.requestEnded(f.x.RequestID, err)
	f.x.EndResponse(&f.server.responsePool)
}
