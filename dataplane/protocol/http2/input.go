package http2

import (
	"net"
	"runtime"
	"sync"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/socket"
)

const (
	inputSize = 64 << 10  // bytes read at once; more than a frame
	maxBurst  = 256 << 10 // bytes of large DATA frames that are read before other goroutines get their turn
)

// buffers has the buffers of inputs that are empty.
var buffers = sync.Pool{New: func() any { return new(make([]byte, inputSize)) }}

func takeBuffer() *[]byte { return buffers.Get().(*[]byte) }

// input reads from a connection. It holds a buffer only while there is something in it.
type input struct {
	conn         net.Conn
	raw          syscall.RawConn // the socket; nil with TLS
	readCallback func(fd uintptr) bool
	firstByte    [1]byte // first byte, if there is no raw

	buf  *[]byte
	r, w int // unprocessed input: (*buf)[r:w]
	n    int // result of readCallback
	err  error

	burst int // how much of maxBurst is used; zero unless the last frame belongs to a large body
}

func (in *input) init(conn net.Conn, already []byte) {
	in.conn = conn
	in.raw = socket.Raw(conn)
	in.readCallback = func(fd uintptr) bool {
		in.buf = takeBuffer()
		in.n, in.err = socket.TryRead(int(fd), *in.buf)
		if in.n == 0 {
			in.release()
		}
		return in.err != syscall.EAGAIN //nolint:errorlint // TryRead returns it bare
	}
	if len(already) > 0 {
		in.buf = takeBuffer()
		in.w = copy(*in.buf, already)
	}
}

func (in *input) release() {
	if in.buf != nil {
		buffers.Put(in.buf)
		in.buf = nil
	}
	in.r = 0
	in.w = 0
}

func (in *input) releaseIfEmpty() {
	if in.r == in.w {
		in.release()
	}
}

// buffered returns the unprocessed input.
func (in *input) buffered() []byte {
	if in.buf == nil {
		return nil
	}
	return (*in.buf)[in.r:in.w]
}

// noteFrame is called for each frame that has been read.
func (in *input) noteFrame(f frame) {
	if f.kind == frameData && f.length > maxFrame/2 {
		in.burst += f.length
	} else {
		in.burst = 0
	}
}

// fill waits for input. It yields first, since a peer that sends continuously would occupy a
// processor. The frames of a large body are read in bursts. Its handler would otherwise
// make a small write for each frame, because TLS returns one record at a time.
func (in *input) fill() error {
	if in.burst == 0 || in.burst >= maxBurst {
		in.burst = 0
		runtime.Gosched()
	}
	if in.r == in.w {
		in.release()
		return in.refill()
	}
	buf := *in.buf
	if in.w == len(buf) || in.r > len(buf)/2 {
		in.w = copy(buf, buf[in.r:in.w])
		in.r = 0
	}
	n, err := in.conn.Read(buf[in.w:])
	in.w += n
	if n > 0 {
		return nil
	}
	return err
}

// refill waits without holding a buffer.
func (in *input) refill() error {
	if in.raw != nil {
		in.n = 0
		in.err = nil
		if err := in.raw.Read(in.readCallback); err != nil {
			return err
		}
		in.w = in.n
		return in.err
	}
	n, err := in.conn.Read(in.firstByte[:])
	if n == 0 {
		return err
	}
	in.buf = takeBuffer()
	(*in.buf)[0] = in.firstByte[0]
	in.w = 1
	return nil // the next read gets the rest of what TLS has decrypted
}
