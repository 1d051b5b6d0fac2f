package bulk

import (
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// kernelPipe is a pipe of the operating system.
type kernelPipe struct {
	ends    [2]int          // the descriptors for reading and for writing
	cleanup runtime.Cleanup // closes the descriptors once the pool has dropped the pipe
}

const (
	// maxPipes is the most pipes that are open at once. By default, Linux allows 64 MiB for all pipes of a user, and
	// gives the user's other programs only tiny pipes beyond that.
	maxPipes = 32
	// descriptorsPerPipe lowers maxPipes for a process with a low descriptor limit. The pipes then take at most half
	// of the descriptors that the node reserves for endpoints, files and gossip.
	descriptorsPerPipe = 64
	// retryPipeAfter is how long no pipe is opened after the kernel has refused a pipe or its size.
	retryPipeAfter = time.Second
)

// pipes is shared by all connections, because the kernel's limits apply to the whole process.
var pipes struct {
	empty     sync.Pool
	open      atomic.Int64
	refusedAt atomic.Pointer[time.Time]
}

// takeKernelPipe returns an empty pipe, or nil if no further pipe can be opened.
func takeKernelPipe() *kernelPipe {
	if p, ok := pipes.empty.Get().(*kernelPipe); ok {
		return p
	}
	if at := pipes.refusedAt.Load(); at != nil && time.Since(*at) < retryPipeAfter {
		return nil
	}
	if open := pipes.open.Add(1); open > maxPipes || open*descriptorsPerPipe > int64(socket.DescriptorLimit()) {
		pipes.open.Add(-1)
		return nil
	}
	ends, err := openEnds()
	if err != nil {
		pipes.open.Add(-1)
		pipes.refusedAt.Store(new(time.Now()))
		return nil
	}
	p := &kernelPipe{ends: ends}
	p.cleanup = runtime.AddCleanup(p, closePipe, ends)
	return p
}

// openEnds opens a pipe of maxSplice bytes. It accepts no smaller pipe, because a user who has reached the kernel's
// limit gets pipes of 8 KiB, which need far more system calls than copying does.
func openEnds() (ends [2]int, err error) {
	if err = unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		return ends, err
	}
	if _, err = unix.FcntlInt(uintptr(ends[0]), unix.F_SETPIPE_SZ, maxSplice); err != nil {
		closeEnds(ends)
	}
	return ends, err
}

// release returns an empty pipe to the pool. Any other pipe is closed, because its data must not reach another connection.
func (p *kernelPipe) release(isEmpty bool) {
	if isEmpty {
		pipes.empty.Put(p)
		return
	}
	p.cleanup.Stop()
	closePipe(p.ends)
	runtime.KeepAlive(p) // Stop has no effect on a pipe that is already unreachable
}

func closePipe(ends [2]int) {
	closeEnds(ends)
	pipes.open.Add(-1)
}

func closeEnds(ends [2]int) {
	_ = unix.Close(ends[0])
	_ = unix.Close(ends[1])
}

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
		n, _, errno := syscall.RawSyscall6(
			syscall.SYS_SPLICE,
			uintptr(from), 0, uintptr(to), 0, uintptr(most), unix.SPLICE_F_NONBLOCK,
		)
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
