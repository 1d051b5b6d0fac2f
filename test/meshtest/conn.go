package meshtest

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"
)

// conn is one end of a stream on a network with paths. Its buffer has no bound, so a write never waits.
type conn struct {
	host          *Host
	peer          *conn
	local, remote net.Addr

	// Guarded by the network's mu.
	inbox       []segment
	deadline    time.Time     // for reads
	changed     chan struct{} // closed to wake the readers; nil if no reader waits
	isClosed    bool
	hasSentEOF  bool
	resets      bool // see SetLinger
	wasRejected bool // data was written after the peer had closed
}

// segment is the data of one write. A segment without data is the end of the stream.
type segment struct {
	data    []byte
	isReset bool      // the stream ends with an error
	due     time.Time // zero while the path holds the segment back
}

func (c *conn) Read(b []byte) (int, error) {
	n := c.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		now := time.Now()
		wakeAt := c.deadline
		switch {
		case c.isClosed:
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}
		case !c.deadline.IsZero() && !now.Before(c.deadline):
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
		case len(c.inbox) == 0 || c.inbox[0].due.IsZero():
		case !now.Before(c.inbox[0].due):
			return c.take(b)
		case wakeAt.IsZero() || c.inbox[0].due.Before(wakeAt):
			wakeAt = c.inbox[0].due
		}
		c.await(wakeAt)
	}
}

// take reads from the first segment.
func (c *conn) take(b []byte) (int, error) {
	first := &c.inbox[0]
	if first.isReset {
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	}
	if first.data == nil {
		return 0, io.EOF
	}
	size := copy(b, first.data)
	first.data = first.data[size:]
	if len(first.data) == 0 {
		c.inbox = c.inbox[1:]
	}
	return size, nil
}

// await releases the network's lock until the connection changes, or until a time that is not zero.
func (c *conn) await(until time.Time) {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	changed := c.changed
	c.host.net.mu.Unlock()
	defer c.host.net.mu.Lock()
	var timeout <-chan time.Time
	if !until.IsZero() {
		timeout = time.After(time.Until(until))
	}
	select {
	case <-changed:
	case <-timeout:
	}
}

func (c *conn) wake() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

func (c *conn) Write(b []byte) (int, error) {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	switch {
	case c.isClosed:
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: net.ErrClosed}
	case c.hasSentEOF || c.wasRejected:
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: syscall.EPIPE}
	case c.peer.isClosed:
		c.wasRejected = !c.host.net.path(c.host.IP, c.peer.host.IP).Blocked
	case len(b) > 0:
		c.host.net.record(c.host.IP, c.peer.host.IP, b)
		c.peer.receive(bytes.Clone(b))
	}
	return len(b), nil
}

func (c *conn) receive(data []byte) {
	c.inbox = append(c.inbox, segment{data: data})
	c.release()
}

// release sends the segments that were held back on their way, if the path to c is open.
func (c *conn) release() {
	path := c.host.net.path(c.peer.host.IP, c.host.IP)
	if path.Blocked || path.Unread {
		return
	}
	for i := len(c.inbox) - 1; i >= 0 && c.inbox[i].due.IsZero(); i-- {
		c.inbox[i].due = time.Now().Add(path.Delay)
		c.wake()
	}
}

// HungUp reports whether the end of the stream has arrived, and whether it is a reset. See Network.ShowHangUps.
func (c *conn) HungUp() (ended, broken bool) {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	if !c.host.net.showsHangUps || len(c.inbox) == 0 {
		return false, false
	}
	last := c.inbox[len(c.inbox)-1]
	hasArrived := !last.due.IsZero() && !time.Now().Before(last.due)
	ended = hasArrived && last.data == nil
	return ended, ended && last.isReset
}

// CloseWrite ends the stream in one direction.
func (c *conn) CloseWrite() error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	if !c.hasSentEOF {
		c.hasSentEOF = true
		c.peer.receive(nil)
	}
	return nil
}

// SetLinger with zero seconds makes Close reset the stream, and drop the data that the path holds back.
func (c *conn) SetLinger(seconds int) error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.resets = seconds == 0
	return nil
}

// sendReset resets the stream if SetLinger has asked for that.
func (c *conn) sendReset() {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	if !c.resets || c.isClosed {
		return
	}
	c.hasSentEOF = true
	c.peer.inbox = slices.DeleteFunc(c.peer.inbox, func(s segment) bool { return s.due.IsZero() })
	c.peer.inbox = append(c.peer.inbox, segment{isReset: true})
	c.peer.release()
}

func (c *conn) Close() error {
	c.sendReset()
	err := c.CloseWrite()
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.isClosed = true
	c.wake()
	delete(c.host.net.conns, c)
	return err
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.deadline = t
	c.wake()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.local }
func (c *conn) RemoteAddr() net.Addr             { return c.remote }
