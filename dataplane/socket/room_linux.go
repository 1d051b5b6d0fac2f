package socket

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SendRoom estimates how many bytes the socket accepts without waiting. It returns 0 if that is unknown.
func SendRoom(raw syscall.RawConn) int {
	info := memoryInfo(raw)
	free := max(0, int(info[unix.SK_MEMINFO_SNDBUF])-int(info.sending()))
	return free - free/4 // the kernel also counts its own overhead
}

// unsent returns how many bytes wait in the socket to be sent.
func unsent(raw syscall.RawConn) (n int) {
	_ = raw.Control(func(fd uintptr) { n = queueLength(fd, unix.SIOCOUTQNSD) }) // 0 after an error
	return n
}

// nearWithin is the longest round trip for which a receive buffer of a few hundred KiB is enough.
const nearWithin = time.Millisecond

// LimitUnread gives a TCP connection a receive buffer of n bytes if its peer is near, and reports whether it is. Linux would
// otherwise grow the buffer to many MiB during a fast transfer, and the peer would keep it full when the transfer slows down.
// The buffer for a distant peer is left to the kernel, because its size limits the speed.
func LimitUnread(raw syscall.RawConn, n int) (isNear bool) {
	if raw == nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // errors only cost memory
		roundTrip := time.Duration(tcpInfo(fd).Min_rtt) * time.Microsecond
		if roundTrip == 0 || roundTrip > nearWithin {
			return
		}
		isNear = true
		setOption(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, int32(n/2)) // the kernel doubles it
		// Without this option, the window would keep its first limit.
		setOption(fd, unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, int32(n))
	})
	return isNear
}

// IsFull reports whether more than least bytes wait in the receive buffer of a TCP connection, and its window is closed.
// Before version 6.2, Linux does not report the window, and only the bytes count.
func IsFull(raw syscall.RawConn, least int) (isFull bool) {
	if raw != nil {
		_ = raw.Control(func(fd uintptr) { isFull = queueLength(fd, unix.SIOCINQ) > least && tcpInfo(fd).Rcv_wnd == 0 })
	}
	return isFull
}

// Memory returns how many bytes the kernel holds in the socket's buffers. It returns 0 if that is unknown.
func Memory(raw syscall.RawConn) int64 {
	info := memoryInfo(raw)
	return int64(info[unix.SK_MEMINFO_RMEM_ALLOC]) + int64(info.sending())
}

// MemoryOfAll returns how many bytes the kernel holds for all TCP sockets of the machine. That is much cheaper than
// asking about each socket of the process, and shows when asking is not worth it.
func MemoryOfAll() (bytes int64, known bool) {
	text, _ := os.ReadFile("/proc/net/sockstat") // after an error, no line is found
	for line := range strings.Lines(string(text)) {
		if _, count, found := strings.Cut(line, " mem "); found && strings.HasPrefix(line, "TCP:") {
			pages, err := strconv.ParseInt(strings.TrimSpace(count), 10, 64)
			return pages * int64(os.Getpagesize()), err == nil
		}
	}
	return 0, false
}

// memInfo is the value of the socket option SO_MEMINFO.
type memInfo [unix.SK_MEMINFO_VARS]uint32

// memoryInfo returns zeros if raw is nil, and after an error.
func memoryInfo(raw syscall.RawConn) (info memInfo) {
	if raw == nil {
		return info
	}
	_ = raw.Control(func(fd uintptr) {
		size := uint32(unsafe.Sizeof(info))
		_, _, _ = syscall.RawSyscall6(
			syscall.SYS_GETSOCKOPT,
			fd, unix.SOL_SOCKET, unix.SO_MEMINFO, uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0,
		)
	})
	return info
}

// sending returns the bytes in the send buffer. TCP sockets count them in one field, and unix sockets in another.
func (m memInfo) sending() uint32 {
	return max(m[unix.SK_MEMINFO_WMEM_QUEUED], m[unix.SK_MEMINFO_WMEM_ALLOC])
}
