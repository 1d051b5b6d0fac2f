package tcpproxy

import (
	"net"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// The functions of this file act on the socket below a connection's TLS. They accept connections without a socket too.

// applyKeepAlive sets s.KeepAlive on the socket, unless that has been done. The caller holds the relay's lock.
func (s *Side) applyKeepAlive() {
	if s.KeepAlive != nil {
		socket.SetKeepAlive(s.Conn, *s.KeepAlive)
		s.KeepAlive = nil
	}
}

func rawOf(c net.Conn) syscall.RawConn { return socket.Raw(socket.Unwrap(c)) }

// setResetOnClose sets whether closing the connection resets it, and drops the data that is not sent yet.
func setResetOnClose(c net.Conn, on bool) {
	seconds := -1
	if on {
		seconds = 0
	}
	if tcp, ok := socket.Unwrap(c).(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(seconds) // fails only if the connection is closed already
	}
}

// abortConn resets the connection, unless keepsUnsent is set and the kernel still has data to deliver. It sends no
// close_notify, which would announce a regular end.
func abortConn(c net.Conn, keepsUnsent bool) {
	setResetOnClose(c, !keepsUnsent || !hasUnacked(c))
	_ = socket.Unwrap(c).Close()
}

// isBroken reports whether the connection was reset or has timed out. It is also true once both sides have
// half-closed the connection.
func isBroken(c net.Conn) (broken bool) {
	if raw := rawOf(c); raw != nil {
		_ = raw.Control(func(fd uintptr) { _, broken = socket.HungUp(fd) })
	}
	return broken
}

// isUnix reports whether c is a unix socket, for which isBroken is also true after the peer's regular close.
func isUnix(c net.Conn) bool {
	_, ok := c.LocalAddr().(*net.UnixAddr)
	return ok
}

// hasHungUp reports whether the peer will send nothing more than what has arrived.
func hasHungUp(c net.Conn) (ended bool) {
	if raw := rawOf(c); raw != nil {
		_ = raw.Control(func(fd uintptr) { ended, _ = socket.HungUp(fd) })
	}
	return ended
}

// hasUnacked reports whether the kernel is still trying to deliver data to the peer.
func hasUnacked(c net.Conn) bool {
	unacked, isLost := socket.Unacked(rawOf(c))
	return unacked > 0 && !isLost
}
