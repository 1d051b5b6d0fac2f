package dataplane

import (
	"errors"
	"io"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// sendFile is sendStream for a file and a connection without TLS, where the kernel can send the file by itself.
func (f *downstreamH1) sendFile(
	head []byte,
	r *exchange.Response,
	body message.FileStream,
	conn *socket.Conn,
) ([]byte, error) {
	if err := f.conn.send(head); err != nil {
		return head, err
	}
	file, offset := body.Section()
	for sent := int64(0); sent < r.Length; {
		if err := f.conn.extendWrite(); err != nil {
			return head, err
		}
		n, err := conn.SendFile(file, offset+sent, r.Length-sent)
		switch {
		case errors.Is(err, errors.ErrUnsupported) && sent == 0:
			return f.sendStream(head[:0], r)
		case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.EIO):
			return head, &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		case err != nil:
			return head, err
		}
		sent += n
		f.x.Result.BytesOut += n
	}
	return head, nil
}

// sendBody writes head and the stream of r. It returns head's memory for reuse.
func (f *downstreamH1) sendBody(head []byte, r *exchange.Response) ([]byte, error) {
	if body, ok := r.Stream.(message.FileStream); ok && r.Length >= 0 {
		if conn, ok := f.conn.Conn.(*socket.Conn); ok {
			return f.sendFile(head, r, body, conn)
		}
	}
	return f.sendStream(head, r)
}
