package bulk

import (
	"io"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// kernelPipe is a pipe of the operating system.
type kernelPipe struct {
	ends    [2]int          // the descriptors for reading and for writing
	cleanup runtime.Cleanup // closes the descriptors once the pool has dropped the pipe
}

var emptyPipes sync.Pool //nolint:gochecknoglobals // shared by all connections

// takeKernelPipe returns an empty pipe, or nil if the process has no descriptors left.
func takeKernelPipe() *kernelPipe {
	if p, ok := emptyPipes.Get().(*kernelPipe); ok {
		return p
	}
	p := new(kernelPipe)
	if unix.Pipe2(p.ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil {
		return nil
	}
	_, _ = unix.FcntlInt(uintptr(p.ends[0]), unix.F_SETPIPE_SZ, maxSplice) // a smaller pipe only takes less at a time
	p.cleanup = runtime.AddCleanup(p, closeEnds, p.ends)
	return p
}

// release returns an empty pipe to the pool. Any other pipe is closed, because its data must not reach another connection.
func (p *kernelPipe) release(isEmpty bool) {
	if isEmpty {
		emptyPipes.Put(p)
		return
	}
	p.cleanup.Stop()
	closeEnds(p.ends)
	runtime.KeepAlive(p) // Stop has no effect on a pipe that is already unreachable
}

func closeEnds(ends [2]int) { _, _ = unix.Close(ends[0]), unix.Close(ends[1]) }

// fill moves up to most bytes from the socket into the pipe, without waiting. It returns 0 after an error, and
// after the socket's read deadline.
func (p *kernelPipe) fill(from syscall.RawConn, most int) (n int) {
	_ = from.Read(func(fd uintptr) bool {
		n, _ = splice(p.ends[1], int(fd), most)
		return true
	})
	return n
}

// drain moves size bytes from the pipe to the socket, and returns how many bytes it has moved.
func (p *kernelPipe) drain(to syscall.RawConn, size int) (sent int, err error) {
	waitErr := to.Write(func(fd uintptr) bool {
		for err = nil; err == nil && sent < size; {
			var n int
			n, err = splice(int(fd), p.ends[0], size-sent)
			sent += n
		}
		return err != syscall.EAGAIN //nolint:errorlint // splice returns it bare
	})
	if waitErr != nil {
		return sent, waitErr
	}
	return sent, err
}

// splice moves up to most bytes between a pipe and a socket. It never blocks, so it is a raw system call, as are
// the reads and writes of package socket.
func splice(to, from, most int) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall6(syscall.SYS_SPLICE, uintptr(from), 0, uintptr(to), 0, uintptr(most), unix.SPLICE_F_NONBLOCK)
		switch {
		case errno == syscall.EINTR:
		case errno != 0:
			return 0, errno
		case n == 0:
			return 0, io.ErrUnexpectedEOF
		default:
			return int(n), nil // not more than most
		}
	}
}

// unread returns how many bytes have arrived at the socket and were not read yet.
func unread(raw syscall.RawConn) (n int) {
	_ = raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) }) // after an error, n is 0
	return n
}
