//go:build !linux

package socket

import "syscall"

// ReportRemaining does nothing.
func ReportRemaining(syscall.RawConn) {}

// TryReadAll is TryRead. It never knows that the socket is drained.
func TryReadAll(fd int, p []byte) (n int, drained bool, err error) {
	n, err = TryRead(fd, p)
	return n, false, err
}
