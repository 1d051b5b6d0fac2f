package socket_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/nettest"
	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/poll"
)

// listenPlainly returns a listener without the options of socket.Listen, like a socket from systemd.
func listenPlainly(t *testing.T, addr string) net.Listener {
	t.Helper()
	config := net.ListenConfig{KeepAlive: -1}
	config.SetMultipathTCP(false)
	ln, err := config.Listen(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

func takeOver(t *testing.T, plain net.Listener) *socket.Listener {
	t.Helper()
	ln := socket.NewListener(plain).(*socket.Listener)
	t.Cleanup(func() { ln.Close() })
	return ln
}

func dialTo(t *testing.T, ln net.Listener) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func acceptFrom(t *testing.T, ln net.Listener) net.Conn {
	t.Helper()
	c, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// lazyPair returns a connection of a Listener that has not had to wait yet, and its client.
func lazyPair(t *testing.T) (accepted, client net.Conn) {
	t.Helper()
	ln := takeOver(t, listenPlainly(t, "127.0.0.1:0"))
	ln.StopDeferring()
	client = dialTo(t, ln)
	return acceptFrom(t, ln), client
}

func TestAnAcceptedConnectionKeepsTheContractOfNetConn(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		accepted, client := lazyPair(t)
		return accepted, client, func() {
			accepted.Close()
			client.Close()
		}, nil
	})
}

func TestAnAcceptedConnectionKnowsItsAddresses(t *testing.T) {
	addrs := []string{"127.0.0.1:0"}
	if nettest.SupportsIPv6() {
		addrs = append(addrs, "[::1]:0")
	}
	for _, addr := range addrs {
		ln := takeOver(t, listenPlainly(t, addr))
		client := dialTo(t, ln)
		io.WriteString(client, "a")
		c := acceptFrom(t, ln)
		if c.RemoteAddr().String() != client.LocalAddr().String() || c.LocalAddr().String() != ln.Addr().String() {
			t.Errorf("got %v to %v, want %v to %v", c.RemoteAddr(), c.LocalAddr(), client.LocalAddr(), ln.Addr())
		}
	}
}

func TestConnectionsFromBeforeAndAfterTheTakeoverGetTheUsualOptions(t *testing.T) {
	plain := listenPlainly(t, "127.0.0.1:0")
	dialTo(t, plain)
	ln := takeOver(t, plain)
	early := acceptFrom(t, ln)
	ln.SetDeadline(time.Now().Add(20 * time.Millisecond))
	if _, err := ln.Accept(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("got %v, want a timeout", err)
	}
	ln.SetDeadline(time.Time{})
	io.WriteString(dialTo(t, ln), "a")
	for name, c := range map[string]net.Conn{"early": early, "late": acceptFrom(t, ln)} {
		socket.Raw(c).Control(func(fd uintptr) {
			noDelay, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NODELAY)
			keepAlive, _ := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE)
			if noDelay != 1 || keepAlive != 1 {
				t.Errorf("the %s connection has TCP_NODELAY %d and SO_KEEPALIVE %d", name, noDelay, keepAlive)
			}
		})
	}
}

func TestClientsThatSendNothingAreAcceptedToo(t *testing.T) {
	t.Parallel()
	ln := takeOver(t, listenPlainly(t, "127.0.0.1:0"))
	dialTo(t, ln).Close() // a load balancer's health check
	if n, err := acceptFrom(t, ln).Read(make([]byte, 1)); n != 0 || !errors.Is(err, io.EOF) {
		t.Errorf("read %d bytes with the error %v, want the end", n, err)
	}
	poll.Until(t, "the kernel holds a silent client back", func() bool {
		dialTo(t, ln)
		return ln.HasDeferred()
	})
	acceptFrom(t, ln)
	poll.Until(t, "the kernel holds no client back", func() bool { return !ln.HasDeferred() })
}

func TestClosingAListenerEndsAccept(t *testing.T) {
	ln := takeOver(t, listenPlainly(t, "127.0.0.1:0"))
	time.AfterFunc(10*time.Millisecond, func() { ln.Close() })
	if _, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want net.ErrClosed", err)
	}
}

// The data plane writes responses within the callback of a read.
func TestCloseInterruptsAWriteWithinARead(t *testing.T) {
	c, client := lazyPair(t)
	var reader sync.WaitGroup
	reader.Go(func() {
		socket.Raw(c).Read(func(fd uintptr) bool {
			var err error
			for piece := make([]byte, 1<<20); err == nil; {
				_, err = c.Write(piece)
			}
			if _, closed := unix.Getsockname(int(fd)); !errors.Is(err, net.ErrClosed) || closed != nil {
				t.Errorf("the write ended with %v, and the descriptor has the error %v", err, closed)
			}
			return true
		})
	})
	client.Read(make([]byte, 1))
	time.Sleep(20 * time.Millisecond)
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	reader.Wait()
	if err := c.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the second Close returned %v", err)
	}
}

func TestConcurrentWritesDoNotMix(t *testing.T) {
	c, client := lazyPair(t)
	const size = 8 << 20
	var writers sync.WaitGroup
	defer writers.Wait()
	for _, letter := range []string{"a", "b"} {
		writers.Go(func() { c.Write(bytes.Repeat([]byte(letter), size)) })
	}
	got := make([]byte, 2*size)
	if _, err := io.ReadFull(client, got); err != nil || bytes.Count(got[:size], got[:1]) != size {
		t.Errorf("the first write has %d of its %d bytes in place, and the error is %v", bytes.Count(got[:size], got[:1]), size, err)
	}
}
