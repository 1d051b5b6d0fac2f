//go:build !linux

package socket

import (
	"errors"
	"syscall"
	"time"
)

// HungUp reports whether the peer has closed its side of the connection and all data
// was read, and whether the connection is broken.
func HungUp(fd uintptr) (ended, broken bool) {
	var b [1]byte
	n, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EINTR) {
		return false, false
	}
	return n == 0 && err == nil, err != nil
}

// Unacked returns 0, because the value is unknown on this system.
func Unacked(syscall.RawConn) (n int, lost bool) { return 0, false }

// SentBytes returns zeros, because these values are unknown on this system.
func SentBytes(syscall.RawConn) (acked uint64, unacked bool) { return 0, false }

// Taken returns zeros, because these values are unknown on this system.
func Taken(syscall.RawConn) (bytes int64, ago time.Duration) { return 0, 0 }

// ReportsProgress returns false, because SentBytes does not work on this system.
func ReportsProgress(syscall.RawConn) bool { return false }

// LimitUnsent does nothing on this system.
func LimitUnsent(syscall.RawConn, int) {}

// Cork does nothing on this system.
func Cork(syscall.RawConn) {}
