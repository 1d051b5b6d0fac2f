package socket

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// HungUp reports whether the peer has closed its side of the connection, even if there
// is still data to read, and whether the connection is broken.
func HungUp(fd uintptr) (ended, broken bool) {
	poll := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	if n, err := unix.Poll(poll[:], 0); err != nil || n == 0 {
		return false, false
	}
	seen := poll[0].Revents
	return seen&unix.POLLRDHUP != 0, seen&(unix.POLLERR|unix.POLLHUP) != 0
}

// Unacked returns how many of the sent bytes the peer has not acknowledged, and whether they are lost,
// since the connection is broken. The end of the connection counts as one byte.
func Unacked(raw syscall.RawConn) (n int, lost bool) {
	if raw == nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) {
		n = queueLength(fd, unix.SIOCOUTQ)
		lost = n > 0 && tcpInfo(fd).State == unix.BPF_TCP_CLOSE
	})
	return n, lost
}

// SentBytes returns how many bytes the peer has acknowledged since the connection was
// opened, and whether others are still on their way.
func SentBytes(raw syscall.RawConn) (acked uint64, unacked bool) {
	if raw == nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) {
		info := tcpInfo(fd)
		acked = info.Bytes_acked
		unacked = info.Unacked > 0 || info.Notsent_bytes > 0
	})
	return acked, unacked
}

// Taken returns how many bytes the peer has acknowledged since the connection was opened, and how long ago the last data
// was sent to it.
func Taken(raw syscall.RawConn) (bytes int64, ago time.Duration) {
	if raw == nil {
		return 0, 0
	}
	_ = raw.Control(func(fd uintptr) {
		info := tcpInfo(fd)
		bytes = int64(info.Bytes_acked)
		ago = time.Duration(info.Last_data_sent) * time.Millisecond
	})
	return bytes, ago
}

// ReportsProgress reports whether SentBytes works for the socket. It does not in sandboxes such as gVisor.
func ReportsProgress(raw syscall.RawConn) (reports bool) {
	if raw == nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { reports = tcpInfo(fd).Segs_in > 0 })
	return reports
}

// LimitUnsent makes the kernel accept writes only while fewer than n bytes wait to be sent.
func LimitUnsent(raw syscall.RawConn, n int) {
	if raw != nil {
		// Errors are ignored, because the limit only saves memory.
		_ = raw.Control(func(fd uintptr) { setOption(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, int32(n)) })
	}
}

// Cork makes the kernel hold back a packet that is not full, until the sending side is closed or for up to 200 ms.
func Cork(raw syscall.RawConn) {
	if raw != nil {
		// Errors are ignored, because the option only saves packets.
		_ = raw.Control(func(fd uintptr) { setOption(fd, unix.IPPROTO_TCP, unix.TCP_CORK, 1) })
	}
}
