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
		info := tcpInfo(fd)
		forgotten = info.Retransmits >= maxUnanswered && info.Unacked > 0
	})
	return forgotten
}

// DropUnsent checks whether the kernel is sending data again because the peer has not acknowledged it. If so, it makes
// the kernel discard that data when the socket is closed, and returns true.
func DropUnsent(raw syscall.RawConn) (drops bool) {
	if raw == nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // fails only if the socket is closed already
		if tcpInfo(fd).Retransmits > 0 {
			drops = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}) == nil
		}
	})
	return drops
}
