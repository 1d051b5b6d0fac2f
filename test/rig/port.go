package rig

import (
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
)

// Linux assigns ports from 32768 upwards to connections and to listeners on port 0. A port below
// that range is only ever taken by a program that asks for it by number.
const firstPort, portCount = 20000, 12000

// FreePort returns a TCP and UDP port that is free on every address. No other caller, in this
// process or in another, gets the same port before the test ends. Use it only where port 0 won't
// do, because the port has to be known before anything listens on it.
func FreePort(tb testing.TB) int {
	tb.Helper()
	awaitProbeFork()
	start := rand.IntN(portCount)
	for i := range portCount {
		port := firstPort + (start+i)%portCount
		lock, err := lockPort(port)
		if err != nil {
			continue
		}
		if !isFree(port) {
			_ = lock.Close()
			continue
		}
		tb.Cleanup(func() { _ = lock.Close() })
		return port
	}
	tb.Fatalf("no port from %d to %d is free", firstPort, firstPort+portCount-1)
	return 0
}

// awaitProbeFork returns when package os has tested whether the kernel supports process handles. The package does that
// once, at the first use of a process, with a fork that ignores syscall.ForkLock.
func awaitProbeFork() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release()
	}
}

func isFree(port int) bool {
	// A process that is being forked inherits a socket for a moment, and would keep the port busy.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{Port: port})
	if err != nil {
		return false
	}
	_ = tcp.Close()
	udp, err := net.ListenUDP("udp", &net.UDPAddr{Port: port})
	if err != nil {
		return false
	}
	_ = udp.Close()
	return true
}

// Listen returns a TCP listener whose address is free as soon as it is closed. An ordinary listener can outlive its
// Close, because a process that a parallel test is starting inherits the socket for a moment.
func Listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return promptListener{l.(*net.TCPListener)}, nil
}

type promptListener struct{ *net.TCPListener }

func (l promptListener) Close() error {
	if raw, err := l.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
	return l.TCPListener.Close()
}
