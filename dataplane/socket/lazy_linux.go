package socket

import (
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// lazySocket is an accepted or connected socket that joins the runtime's poller only when it first has to wait. A connection with one
// small request never does, which saves several system calls and a wake-up. It implements syscall.RawConn with the
// guarantees of package net, and is safe for concurrent use.
type lazySocket struct {
	unopened net.TCPConn // Conn.TCPConn points to it
	fd       int32
	peer     unix.RawSockaddrInet6 // may also hold the shorter IPv4 address

	reading, writing direction
	users            sync.WaitGroup // the calls that use fd

	mu     sync.Mutex // guards the rest, and the deadlines
	closed bool
	file   *os.File        // nil until the socket has joined the poller; then it owns fd
	polled syscall.RawConn // the raw connection of file
}

// direction is the reading or the writing side of a lazySocket.
type direction struct {
	turn     sync.Mutex // held during a call, so that the parts of two writes do not mix
	deadline time.Time  // applies while file is nil
}

// asLazy returns raw if it is a lazySocket, and otherwise nil.
func asLazy(raw syscall.RawConn) owner {
	if s, ok := raw.(*lazySocket); ok {
		return s
	}
	return nil
}

func (s *lazySocket) Control(f func(fd uintptr)) error {
	if _, err := s.use(nil); err != nil {
		return err
	}
	defer s.users.Done()
	f(uintptr(s.fd))
	return nil
}

func (s *lazySocket) Read(f func(fd uintptr) bool) error {
	return s.repeat(&s.reading, syscall.RawConn.Read, f)
}

func (s *lazySocket) Write(f func(fd uintptr) bool) error {
	return s.repeat(&s.writing, syscall.RawConn.Write, f)
}

// repeat calls f until it returns true. If the first call does not, the socket joins the poller, and poll takes over.
func (s *lazySocket) repeat(
	d *direction,
	poll func(syscall.RawConn, func(uintptr) bool) error,
	f func(fd uintptr) bool,
) error {
	d.turn.Lock()
	defer d.turn.Unlock()
	polled, err := s.use(d)
	if err != nil {
		return err
	}
	defer s.users.Done()
	if polled == nil {
		if f(uintptr(s.fd)) {
			return nil
		}
		if polled, err = s.join(); err != nil {
			return err
		}
	}
	if err = poll(polled, f); err != nil && s.isClosed() {
		return net.ErrClosed
	}
	return err
}

// use adds the caller to s.users, unless s is closed or the deadline of d has passed. d may be nil.
func (s *lazySocket) use(d *direction) (polled syscall.RawConn, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return nil, net.ErrClosed
	case s.file != nil || d == nil: // there is no deadline to check here
	case !d.deadline.IsZero() && time.Until(d.deadline) <= 0:
		return nil, os.ErrDeadlineExceeded
	}
	s.users.Add(1)
	return s.polled, nil
}

// join adds the socket to the runtime's poller, unless it is there already.
func (s *lazySocket) join() (polled syscall.RawConn, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, net.ErrClosed
	}
	if s.file == nil {
		s.file = os.NewFile(uintptr(s.fd), "tcp")
		s.polled, _ = s.file.SyscallConn() // fails only for a nil file
		err = errors.Join(s.file.SetReadDeadline(s.reading.deadline), s.file.SetWriteDeadline(s.writing.deadline))
	}
	return s.polled, err
}

func (s *lazySocket) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

// Close interrupts the calls that wait, and returns when all calls have ended.
func (s *lazySocket) Close() error {
	s.mu.Lock()
	wasClosed := s.closed
	s.closed = true
	file := s.file
	s.mu.Unlock()
	if wasClosed {
		return net.ErrClosed
	}
	if file != nil {
		_ = file.SetDeadline(time.Unix(1, 0)) // closing the file now would free fd while a callback may still use it
		s.users.Wait()
		return file.Close()
	}
	s.users.Wait()
	// The call does not block, because SO_LINGER is off or zero.
	_, _, _ = syscall.RawSyscall(unix.SYS_CLOSE, uintptr(s.fd), 0, 0)
	return nil
}

func (s *lazySocket) SetDeadline(by time.Time) error {
	return errors.Join(s.SetReadDeadline(by), s.SetWriteDeadline(by))
}

func (s *lazySocket) SetReadDeadline(by time.Time) error {
	return s.setDeadline(&s.reading, (*os.File).SetReadDeadline, by)
}

func (s *lazySocket) SetWriteDeadline(by time.Time) error {
	return s.setDeadline(&s.writing, (*os.File).SetWriteDeadline, by)
}

func (s *lazySocket) setDeadline(d *direction, set func(*os.File, time.Time) error, by time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return net.ErrClosed
	case s.file != nil:
		return set(s.file, by)
	}
	d.deadline = by
	return nil
}

func (s *lazySocket) SetLinger(seconds int) (err error) {
	var linger unix.Linger
	if seconds >= 0 {
		linger = unix.Linger{Onoff: 1, Linger: int32(seconds)}
	}
	closed := s.Control(func(fd uintptr) {
		_, _, errno := syscall.RawSyscall6(
			unix.SYS_SETSOCKOPT,
			fd, unix.SOL_SOCKET, unix.SO_LINGER, uintptr(unsafe.Pointer(&linger)), unsafe.Sizeof(linger), 0,
		)
		if errno != 0 {
			err = errno
		}
	})
	return errors.Join(closed, err)
}

// SetKeepAliveConfig leaves the values that are not positive as they are.
func (s *lazySocket) SetKeepAliveConfig(config net.KeepAliveConfig) error {
	return s.Control(func(fd uintptr) {
		if !config.Enable {
			setOption(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
			return
		}
		setOption(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
		setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, wholeSeconds(config.Idle))
		setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, wholeSeconds(config.Interval))
		setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, int32(config.Count))
	})
}

// wholeSeconds rounds d up.
func wholeSeconds(d time.Duration) int32 { return int32((d + time.Second - 1) / time.Second) }

func (s *lazySocket) RemoteAddr() net.Addr { return tcpAddr(&s.peer) }

// LocalAddr asks the kernel, because few connections need it. After Close, it returns the unspecified address.
func (s *lazySocket) LocalAddr() net.Addr { return tcpAddr(new(s.localAddress())) }

func (s *lazySocket) localAddress() (own unix.RawSockaddrInet6) {
	_ = s.Control(func(fd uintptr) {
		size := uint32(unsafe.Sizeof(own))
		_, _, _ = syscall.RawSyscall(
			unix.SYS_GETSOCKNAME,
			fd, uintptr(unsafe.Pointer(&own)), uintptr(unsafe.Pointer(&size)),
		)
	})
	return own
}

// tcpAddr converts an address of either family. The result shares its memory with a.
func tcpAddr(a *unix.RawSockaddrInet6) *net.TCPAddr {
	port := (*[2]byte)(unsafe.Pointer(&a.Port))
	addr := &net.TCPAddr{IP: a.Addr[:], Port: int(binary.BigEndian.Uint16(port[:]))}
	if a.Family == unix.AF_INET {
		addr.IP = (*unix.RawSockaddrInet4)(unsafe.Pointer(a)).Addr[:]
	}
	return addr
}
