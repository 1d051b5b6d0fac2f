//go:build linux

package main

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// loaded is what the clients of an open load saw.
type loaded struct {
	Failed        int
	Kinds         map[string]int // the number of failures, by kind
	IdleClosed    int            // connections that ended while nothing was asked
	P50, P99, Max float64        // ms from when a request was due
	P999          float64
	LastFailure   float64   // seconds from the start; 0 = none
	Worst         []float64 // ms, by tenth of a second in which it was due
}

// load sends requests at a fixed rate, whatever becomes of them, over a number
// of connections.
type load struct {
	plan
	request string
	start   time.Time

	mu    sync.Mutex // guards the rest
	took  []time.Duration
	found loaded
}

// defaultPatience is how long a client waits for an answer, from when its request was due.
const defaultPatience = 3 * time.Second

func open(p plan) error {
	runtime.GOMAXPROCS(4)  // the clock's thread sleeps in the kernel, and must not keep the others waiting
	debug.SetGCPercent(-1) // the client's own collections would be the slowest thousandth
	debug.SetMemoryLimit(256 << 20)
	p.Patience = cmp.Or(p.Patience, defaultPatience)
	worst := make([]float64, int(p.Length/(100*time.Millisecond))+1)
	l := &load{
		plan:    p,
		request: p.request(),
		found:   loaded{Kinds: map[string]int{}, Worst: worst},
	}
	l.run()
	slices.Sort(l.took)
	f := &l.found
	f.P50 = quantile(l.took, .5)
	f.P99 = quantile(l.took, .99)
	f.P999 = quantile(l.took, .999)
	f.Max = quantile(l.took, 1)
	return tell(f)
}

func (l *load) run() {
	total := int(l.Rate * l.Length.Seconds())
	due := make(chan time.Time, total)
	var clients sync.WaitGroup
	for range l.Conns {
		clients.Go(func() { l.client(due) })
	}
	time.Sleep(200 * time.Millisecond) // all are connected
	runtime.LockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	l.start = time.Now()
	for i := range total {
		at := l.start.Add(time.Duration(float64(i) / l.Rate * float64(time.Second)))
		if wait := time.Until(at); wait > 0 {
			ts := unix.NsecToTimespec(int64(wait))
			_ = unix.Nanosleep(&ts, nil)
		}
		due <- at
	}
	close(due)
	clients.Wait()
}

// client is one connection at a time.
func (l *load) client(due <-chan time.Time) {
	c, r := l.connect()
	for at := range due {
		if time.Since(at) > l.Patience {
			l.failed(at, "no connection free")
			continue
		}
		if c != nil && ended(c) {
			l.mu.Lock()
			l.found.IdleClosed++
			l.mu.Unlock()
			_ = c.Close()
			c = nil
		}
		if c == nil {
			c, r = l.connect()
			if c == nil {
				l.failed(at, "connect")
				continue
			}
		}
		_ = c.SetDeadline(at.Add(l.Patience))
		if last := l.exchange(c, r, at); last {
			_ = c.Close()
			c = nil
		}
	}
}

func (l *load) connect() (net.Conn, *bufio.Reader) {
	c, err := net.DialTimeout("tcp4", l.Addr, l.Patience)
	if err != nil {
		return nil, nil
	}
	return c, bufio.NewReaderSize(c, 4<<10)
}

// ended reports whether the other side has closed an idle connection.
func ended(c net.Conn) (closed bool) {
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		return true
	}
	var b [1]byte
	_ = raw.Control(func(fd uintptr) {
		n, _, err := unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
		isEOF := n == 0 && err == nil
		hasFailed := err != nil && !errors.Is(err, unix.EAGAIN)
		closed = isEOF || hasFailed
	})
	return closed
}

// exchange does one request, and reports whether it was the last of the connection.
func (l *load) exchange(c net.Conn, r *bufio.Reader, at time.Time) (last bool) {
	status, last, err := ask(c, r, l.request)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		l.failed(at, "timeout")
	case err != nil:
		l.failed(at, "closed in flight")
	case status/100 != 2:
		l.failed(at, "status "+strconv.Itoa(status))
	default:
		l.answered(at)
		return last
	}
	return true
}

// ask sends a request and reads the answer, which may be the last.
func ask(c net.Conn, r *bufio.Reader, request string) (status int, last bool, err error) {
	if _, err := io.WriteString(c, request); err != nil {
		return 0, true, err
	}
	resp, err := http.ReadResponse(r, nil)
	if err != nil {
		return 0, true, err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, resp.Close, errors.Join(err, resp.Body.Close())
}

func (l *load) answered(at time.Time) {
	took := time.Since(at)
	l.mu.Lock()
	defer l.mu.Unlock()
	if at.Sub(l.start) >= l.Warm {
		l.took = append(l.took, took)
	}
	slot := &l.found.Worst[int(at.Sub(l.start)/(100*time.Millisecond))]
	*slot = max(*slot, ms(took))
}

func (l *load) failed(at time.Time, kind string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found.Failed++
	l.found.Kinds[kind]++
	l.found.LastFailure = max(l.found.LastFailure, at.Sub(l.start).Seconds())
}
