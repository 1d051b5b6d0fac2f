package socket

import (
	"errors"
	"io"
	"net"
	"syscall"
	"time"
)

// Conn is a TCP connection that reads with TryRead and writes with TryWrite. It is safe for concurrent use.
//
// A connection from a Listener or from Connect has no open net.TCPConn. Its methods that Conn does not override return an error.
type Conn struct {
	*net.TCPConn
	raw  syscall.RawConn
	pace pace
}

// Wrap returns a *Conn for a TCP connection, and any other connection unchanged.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	return &Conn{TCPConn: tcp, raw: raw}
}

// owner is what holds the descriptor of a Conn: a net.TCPConn or a lazySocket.
type owner interface {
	Close() error
	LocalAddr() net.Addr
	RemoteAddr() net.Addr
	SetDeadline(by time.Time) error
	SetReadDeadline(by time.Time) error
	SetWriteDeadline(by time.Time) error
	SetLinger(seconds int) error
	SetKeepAliveConfig(config net.KeepAliveConfig) error
}

func (c *Conn) owner() owner {
	if lazy := asLazy(c.raw); lazy != nil {
		return lazy
	}
	return c.TCPConn
}

// Close implements net.Conn.
func (c *Conn) Close() error { return c.owner().Close() }

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.owner().LocalAddr() }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.owner().RemoteAddr() }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(by time.Time) error { return c.owner().SetDeadline(by) }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(by time.Time) error { return c.owner().SetReadDeadline(by) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(by time.Time) error { return c.owner().SetWriteDeadline(by) }

// SetLinger is like that of net.TCPConn.
func (c *Conn) SetLinger(seconds int) error { return c.owner().SetLinger(seconds) }

// ReadFrom implements io.ReaderFrom.
func (c *Conn) ReadFrom(r io.Reader) (int64, error) {
	if asLazy(c.raw) != nil {
		return io.Copy(struct{ io.Writer }{c}, r)
	}
	return c.TCPConn.ReadFrom(r)
}

// WriteTo implements io.WriterTo.
func (c *Conn) WriteTo(w io.Writer) (int64, error) {
	if asLazy(c.raw) != nil {
		return io.Copy(w, struct{ io.Reader }{c})
	}
	return c.TCPConn.WriteTo(w)
}

// SyscallConn implements syscall.Conn. Unlike that of net.TCPConn it allocates nothing.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

// Read waits for data and reads it.
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	t := beginTransfer([3][]byte{p})
	return t.end(c.raw.Read(t.readReady))
}

// Write writes all of p.
func (c *Conn) Write(p []byte) (int, error) { return c.WriteParts([3][]byte{p}) }

// WriteParts writes all parts in order, with one system call if they fit in the
// socket's buffer. It returns the number of bytes written.
func (c *Conn) WriteParts(parts [3][]byte) (int, error) {
	t := beginTransfer(parts)
	if len(parts[0])+len(parts[1])+len(parts[2]) < minPacedWrite {
		return t.end(c.raw.Write(t.writeReady))
	}
	began := time.Now()
	n, err := t.end(c.raw.Write(t.writeReady))
	c.RecordWrite(n, time.Since(began))
	return n, err
}

// CloseWrite ends the sending side of the connection.
func (c *Conn) CloseWrite() (err error) {
	if closed := c.raw.Control(func(fd uintptr) { err = shutdownWrite(fd) }); closed != nil {
		return closed
	}
	return err
}

// IsFlushed reports whether the peer has acknowledged all output, and no input is unread. It returns false where this
// is unknown.
func (c *Conn) IsFlushed() (flushed bool) {
	_ = c.raw.Control(func(fd uintptr) { flushed = isFlushed(fd) })
	return flushed
}

// CloseWrite ends the sending side of c, with TLS that of the socket, too, which crypto/tls leaves open:
// some clients close their side only then. The error is that of the socket.
func CloseWrite(c net.Conn) error {
	below := Unwrap(c)
	half, ok := below.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	if secure, ok := c.(interface{ CloseWrite() error }); ok && below != c {
		_ = secure.CloseWrite() // sends close_notify, if the handshake is over
	}
	return half.CloseWrite()
}

// SetKeepAlive sets the TCP keep-alive of the socket below c, if there is one.
func SetKeepAlive(c net.Conn, config net.KeepAliveConfig) {
	// The calls fail only if the connection is closed already.
	switch tcp := Unwrap(c).(type) {
	case *Conn:
		_ = tcp.owner().SetKeepAliveConfig(config)
	case owner:
		_ = tcp.SetKeepAliveConfig(config)
	}
}

// Close closes c. It does not wait for a peer that reads nothing, as TLS does to send close_notify.
func Close(c net.Conn) error {
	if below := Unwrap(c); below != c {
		defer time.AfterFunc(closeNotifyWait, func() { _ = below.Close() }).Stop()
	}
	return c.Close()
}

const closeNotifyWait = 250 * time.Millisecond

// Raw returns access to the file descriptor of c, or nil for a connection without one,
// such as a TLS connection.
func Raw(c net.Conn) syscall.RawConn {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

// Unwrap returns the connection under TLS and other layers that have a NetConn method.
func Unwrap(c net.Conn) net.Conn {
	for {
		layer, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			return c
		}
		c = layer.NetConn()
	}
}
