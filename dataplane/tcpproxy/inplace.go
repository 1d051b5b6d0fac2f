package tcpproxy

import (
	"io"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// inPlace reads from a plain socket, and forwards small messages to another plain socket without leaving the poller's
// callback. That saves the read that would find nothing, which is one of three system calls for each message.
type inPlace struct {
	direction    *direction
	src, dst     syscall.RawConn
	readable     func(fd uintptr) bool
	send         func(fd uintptr)
	into, unsent []byte
	err          error
}

// source returns the reader for the input of d. Its Read returns only the data that it has not forwarded itself.
func (d *direction) source() io.Reader {
	p := &inPlace{direction: d, src: socket.Raw(d.src.Conn), dst: socket.Raw(d.dst.Conn)}
	if p.src == nil || p.dst == nil || d.isFenced() {
		return d.src.Conn
	}
	socket.ReportRemaining(p.src)
	p.readable = p.forward
	p.send = p.trySend
	return p
}

func (p *inPlace) Read(into []byte) (int, error) {
	p.into = into
	p.unsent = nil
	if err := p.src.Read(p.readable); err != nil {
		return 0, err
	}
	if len(p.unsent) == len(into) {
		return len(into), nil
	}
	return copy(into, p.unsent), p.err
}

// forward returns false to wait for more input. It must not block, because closing the socket waits for it.
func (p *inPlace) forward(fd uintptr) (done bool) {
	n, drained, err := socket.TryReadAll(int(fd), p.into)
	p.unsent = p.into[:n]
	p.err = err
	if err != nil {
		return err != syscall.EAGAIN //nolint:errorlint // TryReadAll returns it bare
	}
	if n == len(p.into) { // the caller may want a larger buffer
		return true
	}
	_ = p.dst.Control(p.send) // after an error, the caller's write fails too
	return len(p.unsent) > 0 || !drained
}

func (p *inPlace) trySend(fd uintptr) {
	p.direction.writing.Lock()
	defer p.direction.writing.Unlock()
	n, err := socket.TryWrite(int(fd), &[3][]byte{p.unsent})
	if err == syscall.EAGAIN { //nolint:errorlint // TryWrite returns it bare
		err = nil
	}
	p.unsent = p.unsent[n:]
	p.direction.noteWrite(n, err)
}
