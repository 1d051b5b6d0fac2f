package socket

import (
	"errors"
	"os"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

// writeDeadline is the write deadline of a transport. crypto/tls gives a connection up after a write
// has timed out, so only the transport below it can make up for a pause of the process.
type writeDeadline struct {
	pauses *pause.Detector // may be nil

	mu    sync.Mutex // guards the rest, and changes of the connection's deadline
	by    time.Time
	setAt time.Time
}

// SetDeadline implements net.Conn.
func (b *transport) SetDeadline(by time.Time) error {
	return errors.Join(b.SetReadDeadline(by), b.SetWriteDeadline(by))
}

// SetWriteDeadline implements net.Conn.
func (b *transport) SetWriteDeadline(by time.Time) error {
	d := &b.writing
	d.mu.Lock()
	defer d.mu.Unlock()
	d.by = by
	if d.pauses != nil {
		d.setAt = d.pauses.Now()
	}
	return b.Conn.SetWriteDeadline(by)
}

// Write implements net.Conn.
func (b *transport) Write(p []byte) (written int, err error) {
	for {
		n, err := b.Conn.Write(p[written:])
		written += n
		if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) || !b.extendWrite() {
			return written, err
		}
	}
}

// extendWrite moves the deadline by the pauses since it was set, and reports whether time is left.
func (b *transport) extendWrite() bool {
	d := &b.writing
	d.mu.Lock()
	defer d.mu.Unlock()
	by := d.by.Add(d.pauses.Excused(d.setAt))
	return by.After(time.Now()) && b.Conn.SetWriteDeadline(by) == nil
}
