package socket

import (
	"errors"
	"math"
	"syscall"

	"golang.org/x/sys/unix"
)

// DescriptorLimit returns the number of file descriptors that this process may have
// open (RLIMIT_NOFILE), or a very high number if it is unknown.
func DescriptorLimit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}

// maxPrepared is the size to which PrepareDescriptors grows the table, which then takes 512 KiB in the kernel.
const maxPrepared = 1 << 16

// PrepareDescriptors grows the kernel's table of descriptors now. Linux doubles it when it is full, and then lets each
// thread that opens a connection wait for some 10 ms: just when the load is rising.
func PrepareDescriptors() {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return // the table then grows later
	}
	highest := min(DescriptorLimit(), maxPrepared) - 1
	if high, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, highest); err == nil {
		_ = syscall.Close(high)
	}
	_ = syscall.Close(fd)
}

// DescriptorsScarce reports whether fewer than spare of limit descriptors are free. The
// kernel always assigns the lowest free number, so a new descriptor shows how many are
// in use.
func DescriptorsScarce(limit, spare int) bool {
	lowest, err := lowestFree()
	if err != nil {
		return OutOfDescriptors(err)
	}
	return lowest >= limit-spare
}

// OutOfDescriptors reports whether err means that the process or the system has no free
// file descriptor.
func OutOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
