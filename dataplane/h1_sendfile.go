package dataplane

import (
	"errors"
	"io"
	"net"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/socket/bulk"
)

// sendFile is sendStream for a file and a connection without TLS, where the kernel can send the file by itself.
func (f *downstreamH1) sendFile(
	head []byte,
	r *exchange.Response,
	body message.FileStream,
	conn *socket.Conn,
) ([]byte, error) {
	unsent := head
	if r.Length > 0 {
		unsent = head[conn.TryWriteBeforeFile(head):]
	}
	if len(unsent) > 0 {
		if err := f.conn.send(unsent); err != nil {
			return head, err
		}
	}
	file, offset := body.Section()
	for sent := int64(0); sent < r.Length; {
		if err := f.conn.extendWrite(); err != nil {
			return head, err
		}
		f.conn.prepareWrite(&f.x, r.Length)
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
		if r.Length >= minLargePiece {
			return f.sendInLargePieces(head, *r, body)
		}
	}
	return f.sendStream(head, r)
}

// minLargePiece is the smallest part of a file that is worth a borrowed buffer. It is twice a file's own buffer.
const minLargePiece = 64 << 10

// sendInLargePieces is sendStream for a file that the process must read itself, as it must for TLS.
func (f *downstreamH1) sendInLargePieces(head []byte, r exchange.Response, body message.FileStream) ([]byte, error) {
	pieces := &largePieces{FileStream: body, left: r.Length, to: f.conn.Conn, memory: f.server.load.Memory}
	defer pieces.release()
	r.Stream = pieces
	return f.sendStream(head, &r)
}

// largePieces reads a file into borrowed buffers while the client's socket has room for them.
type largePieces struct {
	message.FileStream
	left   int64 // bytes
	to     net.Conn
	memory bulk.Memory
	buffer bulk.Buffer // has the latest piece, unless its Bytes are nil
}

// Next implements message.Stream.
func (l *largePieces) Next() (piece []byte, err error) {
	l.release()
	if l.left == 0 {
		return nil, io.EOF
	}
	isBorrowed := false
	if l.left >= minLargePiece {
		l.buffer, isBorrowed = bulk.Take(l.to, minLargePiece, l.memory)
	}
	if isBorrowed {
		// With the response's head and the overhead of TLS, the piece must still fit into one batch of records.
		piece, err = l.NextInto(l.buffer.Bytes[:len(l.buffer.Bytes)-maxRecord])
	} else {
		piece, err = l.FileStream.Next()
	}
	l.left -= int64(len(piece))
	return piece, err
}

func (l *largePieces) release() {
	if l.buffer.Bytes != nil {
		l.buffer.Release()
		l.buffer = bulk.Buffer{}
	}
}
