package socket

import (
	"context"
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// The settings of TCP keep-alive probes, which are Go's defaults.
const (
	probeSeconds = 15
	probeCount   = 9
)

// Listen listens on a TCP address. Connections inherit the keep-alive settings from the listener, which saves four
// system calls for each connection.
func Listen(addr string) (net.Listener, error) {
	config := net.ListenConfig{KeepAlive: -1, Control: enableKeepAlive}
	config.SetMultipathTCP(false) // many kernels reject the keep-alive settings for Multipath TCP
	return config.Listen(context.Background(), "tcp", addr)
}

func enableKeepAlive(_, _ string, raw syscall.RawConn) error {
	var err error
	controlErr := raw.Control(func(fd uintptr) { err = setKeepAlive(fd) })
	return errors.Join(controlErr, err)
}

func setKeepAlive(fd uintptr) error {
	return errors.Join(
		unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1),
		unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, probeSeconds),
		unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, probeSeconds),
		unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPCNT, probeCount),
	)
}
