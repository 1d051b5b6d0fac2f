package http2

import (
	"net"
	"time"
)

// Tunnel is a stream of an extended CONNECT (RFC 8441), as a net.Conn. One goroutine may read while
// another writes.
type Tunnel struct{ stream *Stream }

// NewTunnel returns s as a connection.
func NewTunnel(s *Stream) *Tunnel { return &Tunnel{s} }

// Read implements net.Conn.
func (t *Tunnel) Read(p []byte) (int, error) { return t.stream.Read(p) }

// Write implements net.Conn.
func (t *Tunnel) Write(p []byte) (int, error) { return t.stream.Write(p) }

// CloseWrite ends the sending side.
func (t *Tunnel) CloseWrite() error { return t.stream.WriteLast(nil) }

// Close ends the tunnel immediately. The owner of the stream must still close that.
func (t *Tunnel) Close() error {
	t.stream.Reset(Cancel)
	return nil
}

// LocalAddr implements net.Conn.
func (t *Tunnel) LocalAddr() net.Addr { return t.stream.conn.conn.LocalAddr() }

// RemoteAddr implements net.Conn.
func (t *Tunnel) RemoteAddr() net.Addr { return t.stream.conn.conn.RemoteAddr() }

// SetDeadline implements net.Conn.
func (t *Tunnel) SetDeadline(by time.Time) error {
	t.stream.Limit(Limits{ReadBy: by, WriteBy: by})
	return nil
}

// SetReadDeadline implements net.Conn.
func (t *Tunnel) SetReadDeadline(by time.Time) error {
	t.stream.conn.mu.Lock()
	defer t.stream.conn.mu.Unlock()
	t.stream.limits.ReadBy = by
	wake(&t.stream.reader)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (t *Tunnel) SetWriteDeadline(by time.Time) error {
	t.stream.conn.mu.Lock()
	defer t.stream.conn.mu.Unlock()
	t.stream.limits.WriteBy = by
	wake(&t.stream.writer)
	return nil
}
