package disk

import (
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Sync is f.Sync.
func Sync(f *os.File) error {
	defer runtime.KeepAlive(f)
	if err := call(unix.SYS_FSYNC, f.Fd(), nil, nil); err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}

// Rename is os.Rename. It waits for the disk if it replaces a file.
func Rename(from, to string) error {
	oldName, err := unix.BytePtrFromString(from)
	newName, newErr := unix.BytePtrFromString(to)
	here := unix.AT_FDCWD
	if err == nil && newErr == nil && call(unix.SYS_RENAMEAT2, uintptr(here), oldName, newName) == nil { //nolint:gosec // the kernel takes it as signed
		return nil
	}
	return os.Rename(from, to) // for its error, and for kernels without that call
}

// call makes a system call with the arguments of renameat2, or the first of them. It does so again if a signal interrupts it.
func call(number, fd uintptr, from, to *byte) error {
	for {
		switch errno := blockingCall(number, fd, from, to); errno {
		case 0:
			return nil
		case syscall.EINTR:
		default:
			return errno
		}
	}
}

// blockingCall hands the processor to another thread first. The stack must not grow until it has one again.
//
//go:nosplit
//go:norace
func blockingCall(number, fd uintptr, from, to *byte) syscall.Errno {
	enterBlockingCall()
	_, _, errno := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(from)), fd, uintptr(unsafe.Pointer(to)), 0, 0)
	exitCall()
	return errno
}

// The runtime keeps these two for other packages: https://go.dev/issue/67401.

//go:linkname enterBlockingCall runtime.entersyscallblock
func enterBlockingCall()

//go:linkname exitCall runtime.exitsyscall
func exitCall()
