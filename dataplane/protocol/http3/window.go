package http3

import (
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// A client may send a window of bytes before they are read. Only the windows of the streams limit it. If the window of
// the connection did, the uploads that wait for an upstream could block the upload which that upstream is reading.
const (
	streamWindow    = 64 << 10
	maxStreamWindow = 1 << 20
	maxWindows      = 32 << 20 // no window grows once those of a connection have this sum
	connWindow      = 1 << 30

	// quic-go doubles the window of a stream that is read faster than one window in this many round trips. It cannot
	// be told not to, so a stream whose window must not grow is read more slowly than that.
	growthRoundTrips = 4
	maxRead          = streamWindow / 2 // a pause follows its read, so a larger read could double a window by itself
)

// window reads a request's stream, and counts what the client may send unread against the memory budget.
type window struct {
	conn   *Conn
	stream *quic.Stream
	ended  chan struct{} // closed once the client has ended or reset the stream

	mu       sync.Mutex // guards the rest
	counted  int64
	consumed int64
	size     int64 // the size of the whole stream; negative until it has ended
}

// openWindow begins to count the window of a stream. The caller must call close.
func openWindow(c *Conn, stream *quic.Stream) *window {
	w := &window{conn: c, stream: stream, ended: make(chan struct{}), counted: streamWindow, size: -1}
	c.windows.Add(streamWindow)
	c.listener.cfg.Memory.Add(streamWindow)
	stream.SetReceiveFinalSizeCallback(w.end)
	return w
}

// Read implements io.Reader.
func (w *window) Read(p []byte) (int, error) {
	n, err := w.stream.Read(p[:min(len(p), maxRead)])
	if pause := w.consume(int64(n)); pause > 0 {
		select {
		case <-time.After(pause):
		case <-w.ended:
		case <-w.conn.quic.Context().Done():
		}
	}
	return n, err
}

// consume records that n bytes were read. It returns how long the reader must pause to keep the window from growing.
func (w *window) consume(n int64) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.consumed += n
	if w.size >= 0 {
		w.shrinkLocked(w.size - w.consumed)
		return 0
	}
	// A window can double once half of it has been read. That first doubling is counted whether or not it fits.
	if w.counted == streamWindow && w.consumed > streamWindow/2 {
		w.conn.listener.cfg.Memory.Add(streamWindow)
		w.conn.windows.Add(streamWindow)
		w.counted *= 2
	}
	// A later doubling can be prevented only by slow reads from the preceding one on, so it needs its memory that early.
	// Reading at half of the critical rate leaves a margin for uneven reads and a changing round-trip time.
	for streamWindow < w.counted && w.counted < maxStreamWindow && w.consumed > (w.counted-streamWindow)/2 {
		if w.conn.windows.Load() >= maxWindows || !w.conn.listener.cfg.Memory.TakeOptional(w.counted) {
			return w.conn.timeToRead(n, w.counted/2)
		}
		w.conn.windows.Add(w.counted)
		w.counted *= 2
	}
	return 0
}

// timeToRead returns how long the reading of n bytes must take so that a window keeps its size.
func (c *Conn) timeToRead(n, window int64) time.Duration {
	return growthRoundTrips * c.quic.ConnectionStats().SmoothedRTT * time.Duration(n) / time.Duration(window)
}

func (w *window) end(size int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.size = size
	w.shrinkLocked(size - w.consumed)
	close(w.ended)
}

func (w *window) hasEnded() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.size >= 0
}

// close gives the window back to the budget. It first waits until the client has ended the stream, because quic-go
// keeps the unread bytes for that long.
func (w *window) close() {
	select {
	case <-w.ended:
	case <-w.conn.quic.Context().Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shrinkLocked(0)
}

func (w *window) shrinkLocked(to int64) {
	if less := w.counted - to; less > 0 {
		w.counted = to
		w.conn.windows.Add(-less)
		w.conn.listener.cfg.Memory.Add(-less)
	}
}

// controlReader reads a unidirectional stream, whose window never grows.
type controlReader struct {
	conn   *Conn
	stream *quic.ReceiveStream
}

// Read implements io.Reader.
func (r controlReader) Read(p []byte) (int, error) {
	n, err := r.stream.Read(p)
	time.Sleep(r.conn.timeToRead(int64(n), streamWindow))
	return n, err
}
