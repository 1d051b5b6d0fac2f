package socket

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The calls of this file are made for every connection or large write. None of them blocks, so they bypass the Go
// scheduler for the reasons given in io_linux.go.

// setOption sets an integer option of a socket. It ignores errors.
func setOption(fd uintptr, level, name int, value int32) {
	_, _, _ = syscall.RawSyscall6(
		syscall.SYS_SETSOCKOPT,
		fd, uintptr(level), uintptr(name), uintptr(unsafe.Pointer(&value)), unsafe.Sizeof(value), 0,
	)
}

// queueLength returns the bytes in the queue of a socket that request names, such as SIOCOUTQ. It returns 0 after an error.
func queueLength(fd, request uintptr) int {
	var n int32
	_, _, _ = syscall.RawSyscall(syscall.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&n)))
	return int(n)
}

// tcpInfo returns the kernel's statistics of a TCP socket. They are all zero after an error, as for a unix socket.
func tcpInfo(fd uintptr) (info unix.TCPInfo) {
	size := uint32(unsafe.Sizeof(info))
	_, _, _ = syscall.RawSyscall6(
		syscall.SYS_GETSOCKOPT,
		fd, unix.IPPROTO_TCP, unix.TCP_INFO, uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0,
	)
	return info
}

// shutdownWrite ends the sending side of a socket.
func shutdownWrite(fd uintptr) error {
	if _, _, errno := syscall.RawSyscall(syscall.SYS_SHUTDOWN, fd, unix.SHUT_WR, 0); errno != 0 {
		return errno
	}
	return nil
}

// lowestFree returns the descriptor that the next socket would get. It creates an eventfd, which is cheaper than a
// socket. Unlike a copy of an open descriptor, an eventfd also fails with ENFILE when the system's file table is full.
func lowestFree() (int, error) {
	fd, _, errno := syscall.RawSyscall(unix.SYS_EVENTFD2, 0, unix.EFD_CLOEXEC, 0)
	if errno != 0 {
		return 0, errno
	}
	_, _, _ = syscall.RawSyscall(syscall.SYS_CLOSE, fd, 0, 0)
	return int(fd), nil
}

// isFlushed reports whether all output of the socket is acknowledged, and no input is unread.
func isFlushed(fd uintptr) bool {
	return queueLength(fd, unix.SIOCOUTQ) == 0 && queueLength(fd, unix.SIOCINQ) == 0
}
