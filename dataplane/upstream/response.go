package upstream

import (
	"bytes"
	"errors"
	"io"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

var errResponseTooLarge = errors.New("response too large")

// Response reads an HTTP/1.1 response from an endpoint's connection: first the head,
// then the body piece by piece, without copying it out of the connection's buffer.
type Response struct {
	Status int
	Reason []byte // the reason phrase; like Fields, it is valid until the body is read
	Fields []message.Field
	Length int64 // body length; see message.ResponseLength for special values

	conn      *Conn
	memory    *ResponseMemory
	http10    bool
	remaining int64         // bytes that remain of the body, or of the current chunk
	idle      time.Duration // longest pause between bytes of the body; 0 = no limit
	keepAlive bool          // neither side closes the connection after this response
	complete  bool          // the whole body was read
}

// ResponseMemory is memory that is reused for the next response.
type ResponseMemory struct {
	fields []message.Field
	chunks message.ChunkDecoder
}

// maxKeptFields is the largest capacity of fields that is kept for the next response.
const maxKeptFields = 256

// NewResponse returns the response that conn will deliver. idle is the longest pause
// between bytes of the body; 0 = no limit.
func NewResponse(conn *Conn, idle time.Duration, memory *ResponseMemory) Response {
	memory.chunks.Trailers = memory.chunks.Trailers[:0]
	if cap(memory.fields) > maxKeptFields {
		memory.fields = nil
	}
	return Response{conn: conn, idle: idle, memory: memory}
}

// ReadHead reads the next response head, which may be that of an interim response. head
// says that the request was a HEAD request.
func (r *Response) ReadHead(head bool) error {
	repaired, err := r.readHead(head)
	if err != nil {
		return err
	}
	r.remaining = max(r.Length, 0)
	r.complete = r.Length == 0
	if r.Length == message.Chunked {
		r.memory.chunks.Reset(true)
	}
	r.keepAlive = !repaired && r.keepsAlive()
	return nil
}

// readHead waits for the next head and parses it. Most heads arrive whole, so their end is only
// looked for if they cannot be parsed at once.
func (r *Response) readHead(head bool) (repaired bool, err error) {
	if r.conn.buffered() == 0 {
		if err := r.conn.fill(); err != nil {
			return false, err
		}
	}
	if size, err := r.parseHead(r.conn.Buffered(), head); err == nil {
		r.conn.take(size)
		return false, nil
	}
	whole, err := r.conn.readHead()
	if err != nil {
		return false, err
	}
	if _, err = r.parseHead(whole, head); err == nil {
		return false, nil
	}
	_, err = r.parseHead(message.RepairHead(whole), head)
	return true, err
}

// parseHead parses the head at the start of b, and returns its size.
func (r *Response) parseHead(b []byte, head bool) (size int, err error) {
	var rest []byte
	if r.Status, r.http10, rest, err = message.ParseStatusLine(b); err != nil {
		return 0, err
	}
	r.Reason = message.Reason(b[:len(b)-len(rest)])
	r.memory.fields, rest, err = message.CutFields(r.memory.fields[:0], rest)
	r.Fields = r.memory.fields
	if err != nil {
		return 0, err
	}
	r.Length, err = message.ResponseLength(r.Fields, r.Status, head, r.http10)
	return len(b) - len(rest), err
}

// Whole returns the body if all of it has arrived together with the head.
func (r *Response) Whole() ([]byte, bool) {
	if r.Length >= 0 && int64(r.conn.buffered()) >= r.remaining {
		body := r.conn.take(int(r.remaining))
		r.remaining = 0
		r.complete = true
		return body, true
	}
	return nil, false
}

// HasArrived reports whether the end of the body seems to have arrived together with the head. The data
// of a chunk can look like that end, so the result is only a hint.
func (r *Response) HasArrived() bool {
	if r.Length == message.Chunked {
		return bytes.HasSuffix(r.conn.Buffered(), []byte("0\r\n\r\n"))
	}
	return r.Length >= 0 && int64(r.conn.buffered()) >= r.remaining
}

// Next implements message.Stream.
func (r *Response) Next() ([]byte, error) {
	if r.complete {
		return nil, io.EOF
	}
	if r.Length == message.Chunked && r.remaining == 0 {
		if err := r.nextChunk(); err != nil {
			return nil, err
		}
		if r.complete {
			return nil, io.EOF
		}
	}
	if r.conn.buffered() == 0 {
		if err := r.fill(); err != nil {
			if r.Length == message.UntilClose && errors.Is(err, io.EOF) {
				r.complete = true
				return nil, io.EOF
			}
			return nil, message.UnexpectedEOF(err)
		}
	}
	if r.Length == message.UntilClose {
		return r.conn.take(r.conn.buffered()), nil
	}
	piece := r.conn.take(int(min(r.remaining, int64(r.conn.buffered()))))
	r.remaining -= int64(len(piece))
	r.complete = r.Length >= 0 && r.remaining == 0
	return piece, nil
}

// Ready implements message.Stream.
func (r *Response) Ready() bool {
	switch {
	case r.complete:
		return true
	case r.Length != message.Chunked || r.remaining > 0:
		return r.conn.buffered() > 0
	}
	return r.memory.chunks.HasData(r.conn.Buffered())
}

// Trailers implements message.Stream.
func (r *Response) Trailers() []message.Field { return r.memory.chunks.Trailers }

// fill waits for more bytes, but no longer than r.idle.
func (r *Response) fill() error {
	if err := r.conn.SetReadTimeout(time.Now(), r.idle); err != nil {
		return err
	}
	return r.conn.fill()
}

// nextChunk reads the size of the next chunk. After the last chunk it reads the
// trailers.
func (r *Response) nextChunk() error {
	for chunks := &r.memory.chunks; r.remaining == 0 && !r.complete; r.complete = chunks.Ended {
		line, err := r.line()
		if err != nil {
			return err
		}
		if r.remaining, err = chunks.Line(line); err != nil {
			return err
		}
	}
	return nil
}

// maxLine is the largest size of a line between chunks, in bytes.
const maxLine = 8 << 10

// line returns the next line without its end, which may lack the CR. It is valid until the next read.
func (r *Response) line() ([]byte, error) {
	for seen := 0; ; {
		view := r.conn.Buffered()
		if i := bytes.IndexByte(view[seen:], '\n'); i >= 0 {
			line := r.conn.take(seen + i + 1)
			if end, valid := bytes.CutSuffix(line, []byte("\r\n")); valid {
				return end, nil
			}
			r.keepAlive = false // see message.RepairHead
			return line[:len(line)-1], nil
		}
		seen = len(view)
		if seen > maxLine {
			return nil, message.ErrChunk
		}
		if err := r.fill(); err != nil {
			return nil, message.UnexpectedEOF(err)
		}
	}
}

// Reusable reports whether the connection can serve another exchange: the body was read
// completely, no bytes follow it, and neither side closes the connection.
func (r *Response) Reusable() bool {
	return r.complete &&
		r.keepAlive &&
		r.Length != message.UntilClose &&
		r.conn.buffered() == 0
}

// keepsAlive reports whether the endpoint leaves the connection open after this
// response.
func (r *Response) keepsAlive() bool {
	if r.http10 || r.Status < 200 {
		return false
	}
	for i := range r.Fields {
		switch f := &r.Fields[i]; f.ID {
		case message.HopByHop:
			if message.EqualFold(f.Name, "keep-alive") {
				r.conn.maxIdle = idleTimeout(f.Value)
			}
		case message.Connection:
			for option := range message.ListMembers(f.Value) {
				if message.EqualFold(option, "close") {
					return false
				}
			}
		}
	}
	return true
}

// idleTimeout returns how long a connection may be idle before it is used again, by the value of
// Keep-Alive, such as "timeout=5, max=100". It is less than the time after which the endpoint closes
// the connection: a request that is on its way then is lost, and may not be repeated.
func idleTimeout(keepAlive []byte) time.Duration {
	for member := range message.ListMembers(keepAlive) {
		name, value := message.CutByte(member, '=')
		seconds, err := message.ParseLength(value)
		if err == nil && message.EqualFold(name, "timeout") && seconds <= int64(MaxIdle/time.Second) {
			timeout := time.Duration(seconds) * time.Second
			return max(timeout/2, timeout-time.Second)
		}
	}
	return MaxIdle
}

// MaxInterimResponses is the largest number of interim responses before the final response. Responses
// with status 102 do not count, because an endpoint may report progress for as long as it works.
const MaxInterimResponses = 100

// Discard reads the rest of the body. It fails if the body has more than limit bytes,
// if other bytes follow it, or at deadline.
func (r *Response) Discard(limit int, deadline time.Time) error {
	for {
		piece, err := r.Next()
		switch {
		case errors.Is(err, io.EOF) && r.conn.buffered() == 0:
			return nil
		case err != nil:
			return err
		case len(piece) > limit:
			return errResponseTooLarge
		case time.Now().After(deadline):
			return os.ErrDeadlineExceeded
		}
		limit -= len(piece)
	}
}
