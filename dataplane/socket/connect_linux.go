package socket

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Connect is like DialContext of a net.Dialer without TCP keep-alive. For a TCP connection to an IP address, it needs
// fewer system calls and allocations, and returns a *Conn.
func Connect(ctx context.Context, network, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if network != "tcp" || err != nil || to.Addr().Zone() != "" {
		return (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, address)
	}
	s := &lazySocket{peer: socketAddress(to)}
	if err = s.connect(ctx); err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return &Conn{TCPConn: &s.unopened, raw: s}, nil
}

// connect opens a connection to s.peer.
func (s *lazySocket) connect(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	const kind = unix.SOCK_STREAM | unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC
	fd, _, errno := syscall.RawSyscall(unix.SYS_SOCKET, uintptr(s.peer.Family), kind, 0)
	if errno != 0 {
		return os.NewSyscallError("socket", errno)
	}
	s.fd = int32(fd)
	setOption(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	err := s.shakeHands(ctx)
	if err == nil && s.isConnectedToItself() {
		_ = s.SetLinger(0) // the port must be free at once for the service that it belongs to
		err = os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	if err != nil {
		_ = s.Close()
	}
	return err
}

// shakeHands begins the handshake and waits for its result, which a repeated connect(2) reports.
func (s *lazySocket) shakeHands(ctx context.Context) error {
	var errno syscall.Errno
	hasEnded := func(fd uintptr) bool {
		_, _, errno = syscall.RawSyscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(&s.peer)), unsafe.Sizeof(s.peer))
		return errno != syscall.EINPROGRESS && errno != syscall.EALREADY && errno != syscall.EINTR
	}
	if !hasEnded(uintptr(s.fd)) {
		stop := context.AfterFunc(ctx, func() { _ = s.SetWriteDeadline(time.Unix(1, 0)) })
		err := s.Write(hasEnded)
		if !stop() {
			return ctx.Err()
		}
		if err != nil {
			return err
		}
	}
	if errno != 0 && errno != syscall.EISCONN {
		return os.NewSyscallError("connect", errno)
	}
	return nil
}

// isConnectedToItself reports whether the kernel has given s the very address that it connects to. That can happen
// if nothing listens on a local port in the ephemeral range.
func (s *lazySocket) isConnectedToItself() bool {
	own := s.localAddress()
	return own.Port == s.peer.Port && tcpAddr(new(own)).IP.Equal(tcpAddr(&s.peer).IP)
}

// socketAddress is the inverse of tcpAddr.
func socketAddress(at netip.AddrPort) (a unix.RawSockaddrInet6) {
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&a.Port))[:], at.Port())
	if ip := at.Addr().Unmap(); ip.Is4() {
		a.Family = unix.AF_INET
		(*unix.RawSockaddrInet4)(unsafe.Pointer(&a)).Addr = ip.As4()
	} else {
		a.Family = unix.AF_INET6
		a.Addr = ip.As16()
	}
	return a
}
