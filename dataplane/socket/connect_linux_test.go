package socket_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"
	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane/socket"
)

func TestConnectReturnsAnOrdinaryConnection(t *testing.T) {
	nettest.TestConn(t, func() (near, far net.Conn, stop func(), err error) {
		ln := listenPlainly(t, "127.0.0.1:0")
		defer ln.Close()
		if near, err = socket.Connect(t.Context(), "tcp", ln.Addr().String()); err != nil {
			return nil, nil, nil, err
		}
		far, err = ln.Accept()
		return near, far, func() { near.Close(); far.Close() }, err
	})
}

func TestConnectReachesBothAddressFamilies(t *testing.T) {
	addresses := []string{"127.0.0.1:0"}
	if nettest.SupportsIPv6() {
		addresses = append(addresses, "[::1]:0")
	}
	for _, address := range addresses {
		ln := listenPlainly(t, address)
		defer ln.Close()
		near, err := socket.Connect(t.Context(), "tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer near.Close()
		got := near.LocalAddr().String() + " to " + near.RemoteAddr().String()
		far := acceptFrom(t, ln)
		if want := far.RemoteAddr().String() + " to " + far.LocalAddr().String(); got != want {
			t.Errorf("the connection goes from %s, want %s", got, want)
		}
	}
}

// bindLoopback returns a socket that has a port, and does not listen yet.
func bindLoopback(t *testing.T) (fd int, address string) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	loopback := [4]byte{127, 0, 0, 1}
	if err = unix.Bind(fd, &unix.SockaddrInet4{Addr: loopback}); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fd, netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(bound.(*unix.SockaddrInet4).Port)).String()
}

func TestConnectReportsARefusal(t *testing.T) {
	_, address := bindLoopback(t)
	_, err := socket.Connect(t.Context(), "tcp", address)
	_, want := net.Dial("tcp", address)
	if !errors.Is(err, syscall.ECONNREFUSED) || err.Error() != want.Error() {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

// fullListener returns a listening socket whose queue is full, so that the kernel ignores new clients.
func fullListener(t *testing.T) (fd int, address string) {
	t.Helper()
	fd, address = bindLoopback(t)
	if err := unix.Listen(fd, 0); err != nil {
		t.Fatal(err)
	}
	first, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { first.Close() })
	for queued := 0; queued <= 0; {
		queued, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
	}
	return fd, address
}

func TestConnectEndsWithItsContext(t *testing.T) {
	_, address := fullListener(t)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := socket.Connect(ctx, "tcp", address)
	if late, ok := errors.AsType[net.Error](err); !ok || !late.Timeout() || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got the error %v, want a timeout", err)
	}
}

func TestConnectWaitsForASlowHandshake(t *testing.T) {
	t.Parallel()
	fd, address := fullListener(t)
	go func() {
		time.Sleep(100 * time.Millisecond)
		if first, _, err := unix.Accept(fd); err == nil {
			unix.Close(first)
		}
	}()
	c, err := socket.Connect(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err = c.Write([]byte("hello")); err != nil {
		t.Error(err)
	}
}

func TestKeepAliveOfAConnectedSocketCanBeSet(t *testing.T) {
	ln := listenPlainly(t, "127.0.0.1:0")
	defer ln.Close()
	c, err := socket.Connect(t.Context(), "tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	config := net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: 1500 * time.Millisecond, Count: 20}
	socket.SetKeepAlive(c, config)
	var got [4]int
	_ = socket.Raw(c).Control(func(fd uintptr) {
		got[0], _ = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE)
		for i, option := range []int{unix.TCP_KEEPIDLE, unix.TCP_KEEPINTVL, unix.TCP_KEEPCNT} {
			got[1+i], _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, option)
		}
	})
	if want := [4]int{1, 60, 2, 20}; got != want {
		t.Errorf("the switch, idle time, interval and probes are %v, want %v", got, want)
	}
}
