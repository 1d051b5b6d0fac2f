package socket

import (
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// IdlePoller waits for input on idle connections, without a goroutine for each: its stack
// would take more memory than the rest of the connection.
//
// The connections are in an epoll instance, which the runtime's poller watches like a
// socket.
type IdlePoller struct {
	epoll *os.File
	fd    int // the descriptor of epoll
	// watchFunc is the method watch. A closure for each socket would leave holes between the objects that stay.
	watchFunc func(fd uintptr)

	mu       sync.Mutex // guards the rest, and all Tickets
	last     Ticket
	resume   map[Ticket]func()
	watchErr error // result of watch
}

// Ticket identifies a connection in an IdlePoller, which sets it. A descriptor would not
// do: a new connection may get that of one that was just closed.
type Ticket uint64

// NewIdlePoller returns nil if the system does not allow another epoll instance.
func NewIdlePoller() *IdlePoller {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil
	}
	if err = unix.SetNonblock(fd, true); err != nil { // else the runtime's poller would not watch it
		_ = unix.Close(fd)
		return nil
	}
	p := &IdlePoller{epoll: os.NewFile(uintptr(fd), "idle connections"), fd: fd, resume: map[Ticket]func(){}}
	p.watchFunc = p.watch
	return p
}

// Run resumes connections until Close is called.
func (p *IdlePoller) Run() {
	raw, err := p.epoll.SyscallConn()
	if err != nil {
		return
	}
	events := make([]unix.EpollEvent, 64)
	_ = raw.Read(func(fd uintptr) bool {
		for {
			n, err := unix.EpollWait(int(fd), events, 0)
			if n <= 0 && err != syscall.EINTR { //nolint:errorlint // a bare errno
				return false
			}
			for i := range events[:max(0, n)] {
				if resume := p.take(&events[i]); resume != nil {
					go resume()
				}
			}
		}
	})
}

// Close ends Run. Connections that are left are not resumed.
func (p *IdlePoller) Close() error { return p.epoll.Close() }

// Add waits for input on a socket, or its end, and then calls resume once, in a goroutine
// of its own. It sets at for Remove. It returns false if the socket was closed.
func (p *IdlePoller) Add(raw syscall.RawConn, at *Ticket, resume func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	if raw.Control(p.watchFunc) != nil || p.watchErr != nil {
		return false
	}
	*at = p.last
	p.resume[p.last] = resume
	return true
}

// watch adds a socket to the epoll instance, with the last ticket. p.mu is held.
func (p *IdlePoller) watch(fd uintptr) {
	event := unix.EpollEvent{
		Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLONESHOT,
		Fd:     int32(p.last),
		Pad:    int32(p.last >> 32),
	}
	p.watchErr = unix.EpollCtl(p.fd, unix.EPOLL_CTL_ADD, int(fd), &event)
	if p.watchErr == syscall.EEXIST { //nolint:errorlint // a bare errno
		p.watchErr = unix.EpollCtl(p.fd, unix.EPOLL_CTL_MOD, int(fd), &event)
	}
}

// Remove is called after a socket was closed. It reports whether resume will not be called
// for that reason.
func (p *IdlePoller) Remove(at *Ticket) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, had := p.resume[*at]
	delete(p.resume, *at)
	return had
}

// take removes the connection of an event, and returns its function; nil if it was removed.
func (p *IdlePoller) take(event *unix.EpollEvent) func() {
	t := Ticket(uint32(event.Fd)) | Ticket(uint32(event.Pad))<<32
	p.mu.Lock()
	defer p.mu.Unlock()
	resume := p.resume[t]
	delete(p.resume, t)
	return resume
}
