package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"syscall"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

// This file opens TLS connections that can tell, without waiting, whether the peer has sent something.

// TLSClient returns the client side of a TLS connection over c. Pauses of the process extend its write
// deadlines, unless pauses is nil.
func TLSClient(c net.Conn, cfg *tls.Config, pauses *pause.Detector) *tls.Conn {
	b := &transport{Conn: c, raw: Raw(c), writing: writeDeadline{pauses: pauses}}
	b.tryRead = func(fd uintptr) { b.n, b.err = TryRead(int(fd), b.into) }
	return tls.Client(b, cfg)
}

// IsTLSIdle reports whether a connection made by TLSClient is open and nothing has arrived but what TLS
// itself needs, such as session tickets. No Read may be in progress.
func IsTLSIdle(t *tls.Conn) bool {
	b, ok := t.NetConn().(*transport)
	if !ok {
		return false
	}
	b.never = true
	_, err := t.Read(b.one[:])
	b.never = false
	return errors.Is(err, errNothing) && !b.isWithinRecord()
}

// TLSInputSize returns about how large the buffer is into which a connection made by TLSClient reads. crypto/tls
// enlarges it to several records while data arrives fast, and never shrinks it. No Read may be in progress.
func TLSInputSize(t *tls.Conn) int64 {
	if b, ok := t.NetConn().(*transport); ok {
		return int64(b.largestRead)
	}
	return 0
}

// errNothing is the error of a Read that must not wait. It is a timeout, since crypto/tls makes
// other errors permanent.
var errNothing error = &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}

// transport is the connection under TLS. crypto/tls reads more from it than it returns, also parts
// of records, so it follows where they begin and end.
type transport struct {
	net.Conn
	raw   syscall.RawConn // nil for a connection without a descriptor
	never bool            // Read never waits
	one   [1]byte         // the buffer that IsTLSIdle reads into

	largestRead int // the most that Read was asked for

	writing writeDeadline

	tryRead func(fd uintptr) // reads n bytes into into
	into    []byte
	n       int
	err     error

	head     [5]byte // the current record's header, whose last two bytes are the length of the rest
	headRead int     // bytes of head that were read
	restLeft int     // bytes of the rest that were not read
}

// NetConn returns the connection itself.
func (b *transport) NetConn() net.Conn { return b.Conn }

// Read implements net.Conn.
func (b *transport) Read(p []byte) (n int, err error) {
	b.largestRead = max(b.largestRead, len(p))
	if b.never {
		n, err = b.readArrived(p)
	} else {
		n, err = b.Conn.Read(p)
	}
	b.follow(p[:n])
	return n, err
}

// readArrived is Read that does not wait.
func (b *transport) readArrived(p []byte) (int, error) {
	if b.raw == nil {
		return 0, errNothing
	}
	b.into = p
	err := b.raw.Control(b.tryRead)
	b.into = nil
	switch {
	case err != nil:
		return 0, err
	case b.err == syscall.EAGAIN: //nolint:errorlint // TryRead returns it bare
		return 0, errNothing
	}
	return b.n, b.err
}

// follow finds out where p ends within a record.
func (b *transport) follow(p []byte) {
	for len(p) > 0 {
		if b.headRead < len(b.head) {
			n := copy(b.head[b.headRead:], p)
			b.headRead += n
			p = p[n:]
			if b.headRead < len(b.head) {
				return
			}
			b.restLeft = int(b.head[3])<<8 | int(b.head[4])
		}
		n := min(b.restLeft, len(p))
		b.restLeft -= n
		p = p[n:]
		if b.restLeft == 0 {
			b.headRead = 0
		}
	}
}

func (b *transport) isWithinRecord() bool { return b.headRead > 0 }
