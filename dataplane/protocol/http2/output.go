package http2

import (
	"errors"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

const (
	maxKeptBuffer = 8 << 10           // buffer size that a connection keeps while it does not write
	outputSize    = maxOutput + 3<<10 // size of a large buffer; frame headers and control frames may exceed maxOutput
)

var outputBuffers = sync.Pool{New: func() any { return new([outputSize]byte) }}

// output is the queued output of a connection, whose mu guards it.
type output struct {
	conn          *Conn
	raw           syscall.RawConn // nil unless the connection is a plain socket
	writeCallback func(fd uintptr) bool
	parts         [3][]byte // input of writeCallback
	n             int       // result of writeCallback
	err           error

	buf, spare       []byte
	writing          bool    // a goroutine is writing
	done             *waiter // waits until writing is false
	queuedBefore     int64   // bytes queued before those in buf, since the connection began
	sent             int64   // bytes that the peer may have received
	confirmTableSize bool    // the next header block must confirm the size of the peer's HPACK table
}

func (o *output) init(c *Conn) {
	o.conn = c
	o.raw = socket.Raw(c.conn)
	o.writeCallback = func(fd uintptr) bool {
		o.n, o.err = socket.TryWrite(int(fd), &o.parts)
		return true
	}
}

// grow replaces a small buffer that has no space for n more bytes by a large one.
func (o *output) grow(n int) {
	if cap(o.buf)-len(o.buf) >= n || cap(o.buf) >= outputSize || o.conn.cfg.Memory.IsTight() {
		return
	}
	small := o.buf
	o.buf = append(outputBuffers.Get().(*[outputSize]byte)[:0], small...)
	if o.spare == nil {
		o.spare = small[:0]
	}
}

// queueHeaders queues a header block. It returns the offset of the block in the output of the
// connection.
func (o *output) queueHeaders(stream uint32, block []byte, end bool) (at int64) {
	at = o.queuedBefore + int64(len(o.buf))
	if o.confirmTableSize { // we use no dynamic table, so its size may be 0 (RFC 7541, section 4.2)
		o.confirmTableSize = false
		block = append([]byte{0x20}, block...)
	}
	o.buf = appendHeaders(o.buf, stream, block, end)
	return at
}

// takeQueued returns the queued output, to be written.
func (o *output) takeQueued() []byte {
	b := o.buf
	o.queuedBefore += int64(len(b))
	o.sent = o.queuedBefore // from now on some of it may be sent
	o.buf = o.spare[:0]
	o.spare = nil
	return b
}

// reuse returns the memory that takeQueued has returned.
func (o *output) reuse(b []byte) {
	switch {
	case cap(b) == outputSize:
		outputBuffers.Put((*[outputSize]byte)(b[:outputSize]))
	case cap(b) <= maxKeptBuffer:
		o.spare = b[:0]
	}
}

// flush writes the queued output, unless another goroutine does. It releases the connection's mu
// meanwhile. It does not wait for slow peers, except for clients over TLS.
func (o *output) flush() {
	if o.writing || len(o.buf) == 0 || o.conn.err != nil {
		return
	}
	if o.raw == nil && !o.conn.server {
		o.flushSoon()
		return
	}
	o.writing = true
	o.conn.mu.Unlock()
	runtime.Gosched() // the frames of other goroutines can be sent with it
	o.conn.mu.Lock()
	b := o.takeQueued()
	o.conn.mu.Unlock()
	n, err := o.writeNow(b)
	o.conn.mu.Lock()
	if err == nil && n == len(b) {
		o.reuse(b)
		if len(o.buf) == 0 {
			o.stop()
			o.conn.wakeNextWriter()
			return
		}
		b = nil
		n = 0
	}
	go o.drain(b, n)
}

// writeNow writes as much of b as the socket accepts without waiting.
func (o *output) writeNow(b []byte) (n int, err error) {
	if o.raw == nil {
		return o.write(b, 0)
	}
	o.parts[0] = b
	o.n = 0
	o.err = nil
	err = o.raw.Write(o.writeCallback)
	o.parts[0] = nil
	if plain, ok := o.conn.conn.(*socket.Conn); ok {
		plain.RecordWrite(o.n, 0)
	}
	return o.n, err
}

func (o *output) stop() {
	o.writing = false
	wake(&o.done)
}

// flushSoon starts a goroutine that writes the queued output.
func (o *output) flushSoon() {
	if !o.writing && len(o.buf) > 0 && o.conn.err == nil {
		o.writing = true
		go o.drain(nil, 0)
	}
}

// drain writes b from its n-th byte on, and then the queued output until it is empty.
func (o *output) drain(b []byte, n int) {
	for c := o.conn; ; n = 0 {
		taken, err := o.write(b, n)
		c.mu.Lock()
		if err == nil {
			c.wakeNextWriter()
		} else {
			o.sent -= int64(len(b) - n - taken)
		}
		o.reuse(b)
		if err != nil || len(o.buf) == 0 || c.err != nil {
			o.stop()
			c.mu.Unlock()
			if err != nil {
				c.fail(err, false)
			}
			return
		}
		b = o.takeQueued()
		c.mu.Unlock()
	}
}

// write writes b from its n-th byte on, as long as the peer accepts some bytes in time. It returns
// how many were written.
func (o *output) write(b []byte, n int) (taken int, err error) {
	conn := o.conn.conn
	cfg := o.conn.cfg
	if len(b) > maxKeptBuffer { // streams fill a second buffer while the peer holds this write up
		held := 2 * int64(cap(b))
		cfg.Memory.Add(held)
		defer cfg.Memory.Add(-held)
	}
	b = b[n:]
	if len(b) > 0 && cfg.Progress == 0 {
		return conn.Write(b)
	}
	for ; len(b) > 0; b = b[n:] {
		began := time.Now()
		if err = conn.SetWriteDeadline(began.Add(cfg.Progress)); err != nil {
			return taken, err
		}
		n, err = conn.Write(b)
		taken += n
		if err == nil {
			continue
		}
		isResumable := o.raw != nil && errors.Is(err, os.ErrDeadlineExceeded)
		if !isResumable || (n == 0 && cfg.Pauses.Excused(began) == 0) {
			return taken, err
		}
	}
	return taken, conn.SetWriteDeadline(time.Time{})
}
