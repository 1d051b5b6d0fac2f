package socket

import (
	"io"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ReportRemaining makes the kernel tell TryReadAll whether more input is waiting. It works for TCP sockets.
func ReportRemaining(raw syscall.RawConn) {
	// Errors are ignored, because the option only saves system calls.
	_ = raw.Control(func(fd uintptr) { setOption(fd, unix.IPPROTO_TCP, unix.TCP_INQ, 1) })
}

// TryReadAll is TryRead that also reports whether the socket is known to be drained: neither more data nor the end of
// the input is waiting. The caller can then wait for the poller without another read. It needs ReportRemaining.
func TryReadAll(fd int, p []byte) (n int, drained bool, err error) {
	var control struct {
		header    syscall.Cmsghdr
		remaining int32
	}
	vector := syscall.Iovec{Base: unsafe.SliceData(p)}
	vector.SetLen(len(p))
	message := syscall.Msghdr{Iov: &vector, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control))}
	for {
		message.SetControllen(int(unsafe.Sizeof(control)))
		read, _, errno := syscall.RawSyscall(syscall.SYS_RECVMSG, uintptr(fd), uintptr(unsafe.Pointer(&message)), 0)
		switch {
		case errno == syscall.EINTR:
		case errno != 0:
			return 0, false, errno
		case read == 0:
			return 0, false, io.EOF
		default:
			isReported := control.header.Level == unix.IPPROTO_TCP && control.header.Type == unix.TCP_CM_INQ
			return int(read), isReported && control.remaining == 0, nil
		}
	}
}
