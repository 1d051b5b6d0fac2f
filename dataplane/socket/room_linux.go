package socket

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SendRoom estimates how many bytes the socket accepts without waiting. It returns 0 if that is unknown.
func SendRoom(raw syscall.RawConn) int {
	if raw == nil {
		return 0
	}
	var info [unix.SK_MEMINFO_VARS]uint32
	_ = raw.Control(func(fd uintptr) { // after an error, info stays zero
		size := uint32(unsafe.Sizeof(info))
		_, _, _ = syscall.RawSyscall6(syscall.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_MEMINFO, uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	})
	used := max(info[unix.SK_MEMINFO_WMEM_QUEUED], info[unix.SK_MEMINFO_WMEM_ALLOC]) // of a TCP socket and of a unix socket
	free := max(0, int(info[unix.SK_MEMINFO_SNDBUF])-int(used))
	return free - free/4 // the kernel also counts its own overhead
}
