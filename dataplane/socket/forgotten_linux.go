package socket

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// maxUnanswered is how often the kernel sends the same data in vain, at growing intervals, until the
// connection counts as forgotten: for about 3 s, or longer if the peer is far away.
const maxUnanswered = 4

// IsForgotten reports whether nothing arrives at the peer any more, as when a firewall has forgotten the
// connection. A peer that only reads nothing still acknowledges what it gets.
func IsForgotten(raw syscall.RawConn) (forgotten bool) {
	if raw == nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		forgotten = err == nil && info.Retransmits >= maxUnanswered && info.Unacked > 0
	})
	return forgotten
}

// DropUnsent makes the kernel discard the data that the peer has not acknowledged, when the socket is closed.
func DropUnsent(raw syscall.RawConn) {
	if raw == nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // fails only if the socket is closed already
		_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	})
}
