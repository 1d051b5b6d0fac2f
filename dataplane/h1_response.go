package dataplane

import (
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/step/forward"
)

// chunkEnd follows the data of each chunk.
var chunkEnd = []byte("\r\n")

// Inform implements Downstream.
func (f *downstreamH1) Inform(status int, fields []message.Field) {
	if f.x.Protocol == "HTTP/1.0" {
		return
	}
	head := message.AppendStatusLine(nil, status)
	for _, field := range f.server.headers.InterimFields(fields) {
		head = field.AppendTo(head)
	}
	_ = f.conn.send(append(head, "\r\n"...)) // an error shows again with the response
}

// Send implements Downstream. It uses as few writes as possible, but never delays a piece of a
// stream.
func (f *downstreamH1) Send(x *exchange.Exchange, r *exchange.Response) {
	if x.Result.Problem != nil && x.Result.Status == exchange.StatusClientClosed {
		f.closeAfter = true
		f.finish(exchange.ErrClientClosed)
		return
	}
	if services := f.server.http3.announced.Load(); services != nil {
		services.announce(x, r)
	}
	f.conn.allowPause(x.ClientPause())
	closeAfter := r.Close || f.head.closes
	if r.Tunnel {
		f.tunnel(r)
		return
	}
	if r.Stream != nil && x.Attempt.IsUploading() {
		f.conn.extendRead(time.Time{}) // false = the body is not read any more
	}
	// HTTP/1.0 has no chunks. The end of the connection ends the body, so only a reset shows that it is incomplete.
	untilClose := r.Stream != nil && r.Length < 0 && x.Protocol == "HTTP/1.0"
	if untilClose {
		closeAfter = true
		f.conn.resetOnClose(true)
	}
	if closeAfter && r.Stream == nil && x.Body == nil { // finish has no upload to wait for
		f.conn.corkLastResponse(len(r.Body))
		f.conn.isFinished = f.isLastInput()
	}
	b := f.appendHead(x.Scratch.Output[:0], r, closeAfter)
	var err error
	switch {
	case r.Stream != nil:
		if b, err = f.sendBody(b, r); untilClose && err == nil {
			f.conn.resetOnClose(false)
		}
	case !x.IsHead() && message.HasBody(r.Status):
		if len(r.Body) > budget.SmallSize {
			f.conn.prepareWrite(x, r.Length)
		}
		b, err = f.conn.sendParts(b, r.Body, nil)
	default:
		err = f.conn.send(b)
	}
	x.Scratch.Output = b
	if closeAfter || err != nil {
		f.closeAfter = true
	}
	f.finish(err)
}

// isLastInput reports whether the client will send nothing after the current request. Some clients send an empty line
// after a body, and close_notify may still follow over TLS.
func (f *downstreamH1) isLastInput() bool {
	return f.head.closes &&
		f.x.Length == 0 &&
		f.x.Result.Problem == nil &&
		f.in.Buffered() == 0 &&
		!f.conn.secure
}

// sendsLength reports whether the head of r has a Content-Length.
func sendsLength(r *exchange.Response) bool {
	return r.Length >= 0 && (message.HasBody(r.Status) || (r.Status == 304 && r.Length > 0))
}

// appendHead appends the head with its framing.
func (f *downstreamH1) appendHead(b []byte, r *exchange.Response, closeAfter bool) []byte {
	b = f.appendFields(message.AppendStatusLineReason(b, r.Status, r.Reason), r)
	http10 := f.x.Protocol == "HTTP/1.0"
	switch {
	case sendsLength(r):
		b = append(b, "Content-Length: "...)
		b = append(strconv.AppendInt(b, r.Length, 10), "\r\n"...)
	case r.Stream != nil && !http10:
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
	}
	switch {
	case closeAfter:
		b = append(b, "Connection: close\r\n"...)
	case http10:
		b = append(b, "Connection: keep-alive\r\n"...)
	}
	return append(b, "\r\n"...)
}

// appendFields appends the headers, without those for framing.
func (f *downstreamH1) appendFields(b []byte, r *exchange.Response) []byte {
	for i := range r.Fields {
		b = r.Fields[i].AppendTo(b)
	}
	if r.Prepared != nil {
		b = append(append(append(b, r.Prepared.Lines...), f.x.RequestID...), "\r\n"...)
	}
	return b
}

// sendStream writes head, then the body as it arrives. It returns head's memory for reuse.
func (f *downstreamH1) sendStream(head []byte, r *exchange.Response) ([]byte, error) {
	chunks := r.Length < 0 && f.x.Protocol == "HTTP/1.1"
	b := head
	if !r.Stream.Ready() {
		if err := f.conn.send(b); err != nil {
			return b, err
		}
		b = b[:0]
	}
	for {
		piece, err := f.nextPiece(r.Stream)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil && f.x.Disconnect.HasClosed() {
			return b, exchange.ErrClientClosed // the disconnect has ended the exchange with the endpoint
		}
		if err != nil {
			_ = f.conn.send(b) // deliver what arrived before the error
			return b, &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		}
		f.x.Result.BytesOut += int64(len(piece))
		var tail []byte
		if chunks {
			b = append(strconv.AppendInt(b, int64(len(piece)), 16), "\r\n"...)
			tail = chunkEnd
		}
		if len(piece) < minVectoredWrite && len(b) < forward.ReadBuffer && r.Stream.Ready() {
			b = append(append(b, piece...), tail...) // more is ready: write it together
			continue
		}
		f.conn.prepareWrite(&f.x, r.Length)
		if b, err = f.sendPiece(b, piece, tail, r.Stream); err != nil {
			return b, err
		}
		b = b[:0]
	}
	if chunks {
		b = append(b, "0\r\n"...)
		b = message.AppendTrailers(b, r.Stream.Trailers())
		b = append(b, "\r\n"...)
	}
	if len(b) == 0 {
		return b, nil
	}
	err := f.conn.send(b)
	return b, err
}

// nextPiece waits for more of the body. A client that leaves meanwhile is noticed, although nothing is written to it.
func (f *downstreamH1) nextPiece(body message.Stream) ([]byte, error) {
	if !body.Ready() {
		f.x.Disconnect.WatchStream(f.server.pauses.Now())
		defer f.x.Disconnect.Stop()
	}
	return body.Next()
}
