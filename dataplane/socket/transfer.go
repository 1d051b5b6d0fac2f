package socket

import (
	"sync"
	"syscall"
)

// transfer is one Read or Write of a Conn, with the callbacks for the runtime's poller. They come from a pool: a closure
// for each call would be allocated, and one for each connection would stay while it is idle.
type transfer struct {
	readReady, writeReady func(fd uintptr) bool

	parts [3][]byte // the buffer to read into, or what remains to be written
	n     int       // bytes so far
	err   error
}

var transfers = sync.Pool{New: func() any {
	t := &transfer{}
	t.readReady = t.read
	t.writeReady = t.writeRest
	return t
}}

func beginTransfer(parts [3][]byte) *transfer {
	t := transfers.Get().(*transfer)
	t.parts = parts
	return t
}

// end returns the result. waitErr is that of the poller.
func (t *transfer) end(waitErr error) (int, error) {
	n := t.n
	err := t.err
	t.parts = [3][]byte{}
	t.n = 0
	t.err = nil
	transfers.Put(t)
	if waitErr != nil {
		return n, waitErr
	}
	return n, err
}

// read returns false if nothing has arrived: it is called again when the socket is readable.
func (t *transfer) read(fd uintptr) bool {
	t.n, t.err = TryRead(int(fd), t.parts[0])
	return t.err != syscall.EAGAIN //nolint:errorlint // TryRead returns it bare
}

// writeRest returns false if the socket's buffer is full: it is called again when the socket is writable.
func (t *transfer) writeRest(fd uintptr) bool {
	for len(t.parts[0])+len(t.parts[1])+len(t.parts[2]) > 0 {
		n, err := TryWrite(int(fd), &t.parts)
		if err == syscall.EAGAIN { //nolint:errorlint // TryWrite returns it bare
			return false
		}
		t.err = err
		if err != nil {
			return true
		}
		t.advance(n)
	}
	return true
}

// advance removes the first n bytes of what remains.
func (t *transfer) advance(n int) {
	t.n += n
	for i, p := range t.parts {
		taken := min(n, len(p))
		t.parts[i] = p[taken:]
		n -= taken
	}
}
