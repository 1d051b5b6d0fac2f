package socket

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// deferSeconds is how long the kernel holds back a connection whose client sends nothing. It is the lowest possible value.
const deferSeconds = 1

// Listener accepts clients that speak first, at the least cost for a short connection. The kernel holds a connection back
// until its first bytes or its end have arrived, or for a second (TCP_DEFER_ACCEPT). The first read therefore rarely
// waits, and the connection joins the runtime's poller only if it ever has to wait.
type Listener struct {
	tcp  *net.TCPListener
	file *os.File // a copy of the socket, because a net.TCPListener cannot wait for a client without accepting it
	raw  syscall.RawConn

	isPrompt bool // see NewPromptListener

	// inherited means that all waiting connections have the listener's options. A socket from systemd may have older
	// connections. Only the callback of raw uses the field.
	inherited bool
}

// NewListener returns a *Listener that takes ln over. It returns ln itself if that is not a *net.TCPListener, or if
// the system does not support a Listener.
func NewListener(ln net.Listener) net.Listener { return newListener(ln, deferSeconds) }

// NewPromptListener is NewListener for clients that may wait for the server to speak. The kernel does not hold them back.
func NewPromptListener(ln net.Listener) net.Listener { return newListener(ln, 0) }

func newListener(ln net.Listener, deferFor int) net.Listener {
	tcp, ok := ln.(*net.TCPListener)
	if !ok {
		return ln
	}
	file, err := tcp.File()
	if err != nil {
		return ln
	}
	raw, _ := file.SyscallConn() // fails only for a nil file
	closed := raw.Control(func(fd uintptr) {
		if err = setClientOptions(fd); err == nil {
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, deferFor)
		}
	})
	if closed != nil || err != nil {
		_ = file.Close()
		return ln
	}
	return &Listener{tcp: tcp, file: file, raw: raw, isPrompt: deferFor == 0}
}

// setClientOptions sets the options that package net gives a connection.
func setClientOptions(fd uintptr) error {
	return errors.Join(setKeepAlive(fd), unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NODELAY, 1))
}

// Accept returns a *Conn. Its system calls bypass the Go scheduler, for the reasons given in io_linux.go.
func (l *Listener) Accept() (net.Conn, error) {
	s := new(lazySocket)
	var errno syscall.Errno
	err := l.raw.Read(func(fd uintptr) bool {
		errno = s.acceptFrom(fd)
		if errno == 0 && !l.inherited {
			_ = setClientOptions(uintptr(s.fd)) // the same options have worked for the listener
		}
		l.inherited = l.inherited || errno == syscall.EAGAIN
		return errno != syscall.EAGAIN
	})
	switch {
	case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
		err = net.ErrClosed
	case err == nil && errno != 0:
		err = os.NewSyscallError("accept4", errno)
	}
	if err != nil {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: err}
	}
	return &Conn{TCPConn: &s.unopened, raw: s}, nil
}

// acceptFrom makes s the next connection of a listening socket. It asks first whether there is any, because an accept4
// that finds nothing creates and destroys a socket.
func (s *lazySocket) acceptFrom(listener uintptr) syscall.Errno {
	for isReadable(listener) {
		size := uint32(unsafe.Sizeof(s.peer))
		fd, _, errno := syscall.RawSyscall6(
			unix.SYS_ACCEPT4,
			listener, uintptr(unsafe.Pointer(&s.peer)), uintptr(unsafe.Pointer(&size)),
			unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0,
		)
		if errno != syscall.EINTR && errno != syscall.ECONNABORTED {
			s.fd = int32(fd)
			return errno
		}
	}
	return syscall.EAGAIN
}

// isReadable also returns true after an error.
func isReadable(fd uintptr) bool {
	poll := unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}
	var noWait unix.Timespec
	n, _, _ := syscall.RawSyscall6(
		unix.SYS_PPOLL,
		uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0,
	)
	return n != 0
}

// StopDeferring lets the kernel pass on new connections at once. Connections that it holds back already stay there until
// their clients send something or their second is over.
func (l *Listener) StopDeferring() {
	_ = l.raw.Control(func(fd uintptr) { setOption(fd, unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 0) })
}

// HasDeferred reports whether the kernel may be holding back a connection, which Close would drop.
func (l *Listener) HasDeferred() bool {
	if l.isPrompt {
		return false
	}
	port := l.tcp.Addr().(*net.TCPAddr).Port
	return mayHaveHalfOpen(unix.AF_INET, port) || mayHaveHalfOpen(unix.AF_INET6, port)
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.tcp.Addr() }

// SyscallConn implements syscall.Conn.
func (l *Listener) SyscallConn() (syscall.RawConn, error) { return l.tcp.SyscallConn() }

// SetDeadline sets the deadline of Accept.
func (l *Listener) SetDeadline(by time.Time) error { return l.file.SetDeadline(by) }

// Close implements net.Listener.
func (l *Listener) Close() error { return errors.Join(l.tcp.Close(), l.file.Close()) }
