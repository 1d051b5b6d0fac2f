package upstream

import (
	"errors"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// RoundTrip writes a request and reads the head of the final response. Both must be
// done by deadline.
func (r *Response) RoundTrip(request []byte, head bool, deadline time.Time) error {
	if err := r.writeRequest(request, deadline); err != nil {
		return err
	}
	return r.readFinalHead(head)
}

// writeRequest sets the deadline for reads and writes, and sends request.
func (r *Response) writeRequest(request []byte, deadline time.Time) error {
	from := deadline
	after := time.Duration(0)
	// The deadline becomes a timeout from now, so that pauses of the process extend it.
	if now := time.Now(); deadline.After(now) {
		from = now
		after = deadline.Sub(now)
	}
	readErr := r.conn.reading.move(from, after, r.conn.Conn.SetReadDeadline)
	writeErr := r.conn.setWriteDeadline(from, after)
	if err := errors.Join(readErr, writeErr); err != nil {
		return err
	}
	_, err := r.conn.Write(request)
	return err
}

// readFinalHead reads the head of the final response, and skips interim responses.
func (r *Response) readFinalHead(head bool) error {
	for interim := 0; interim < MaxInterimResponses; {
		if err := r.ReadHead(head); err != nil || r.Status >= 200 {
			return err
		}
		if r.Status == 101 {
			break // the request did not ask for another protocol
		}
		if r.Status != 102 {
			interim++
		}
	}
	return message.ErrResponse
}
