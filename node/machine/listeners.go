package machine

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"syscall"

	"github.com/coreos/go-systemd/v22/activation"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// Listeners are the listening sockets that systemd keeps for this unit in its descriptor store, or has
// opened for it (see sd_listen_fds(3)). A restart or a crash does not close them: clients wait until the
// next process accepts them. The zero value has none.
type Listeners struct {
	names  []string    // the names of the sockets in passed
	passed []io.Closer // each is a net.Listener or a net.PacketConn
	used   map[string]io.Closer
}

// PassedListeners returns what systemd has passed to this process. It may be called once.
func PassedListeners() (*Listeners, error) {
	l := &Listeners{used: map[string]io.Closer{}}
	var errs []error
	for _, file := range activation.Files(true) { // programs that this process starts must not inherit the variables
		name := file.Name()
		ln, err := copySocket(file)
		if err = errors.Join(err, file.Close()); err != nil {
			errs = append(errs, fmt.Errorf("descriptor %s of systemd: %w", name, err))
			continue
		}
		l.names = append(l.names, name)
		l.passed = append(l.passed, ln)
	}
	return l, errors.Join(errs...)
}

// copySocket returns a copy of a TCP listener or a UDP socket.
func copySocket(file *os.File) (io.Closer, error) {
	if ln, err := net.FileListener(file); err == nil {
		return ln, nil
	}
	return net.FilePacketConn(file)
}

// Listen returns the passed listener for addr, else a new one. name is unique, and stays the same over
// restarts.
func (l *Listeners) Listen(name, addr string) (ln net.Listener, err error) {
	if i := l.findListener(name, addr); i >= 0 {
		ln = l.take(i).(net.Listener)
	} else if ln, err = socket.Listen(addr); err != nil {
		return nil, err
	}
	l.used[name] = ln
	return ln, nil
}

// ListenWithUDP is like Listen for a port that serves both UDP and TCP. It calls open unless both sockets were passed.
func (l *Listeners) ListenWithUDP(
	name, addr string, open func(addr string) (net.PacketConn, net.Listener, error),
) (packets net.PacketConn, streams net.Listener, err error) {
	tcp := l.findListener(name, addr)
	udp := slices.IndexFunc(l.passed, func(passed io.Closer) bool {
		conn, ok := passed.(net.PacketConn)
		return ok && tcp >= 0 && conn.LocalAddr().String() == l.passed[tcp].(net.Listener).Addr().String()
	})
	if udp >= 0 {
		packets = l.take(udp).(net.PacketConn)
		streams = l.take(tcp).(net.Listener)
	} else if packets, streams, err = open(addr); err != nil {
		return nil, nil, err
	}
	l.used[name] = streams
	l.used[name+".udp"] = packets
	return packets, streams, nil
}

// findListener returns the index of the passed listener for addr, or -1.
func (l *Listeners) findListener(name, addr string) int {
	for i, passed := range l.passed {
		if ln, ok := passed.(net.Listener); ok && listensAt(ln, addr, name == l.names[i]) {
			return i
		}
	}
	return -1
}

// take returns a passed socket, which Store then leaves open.
func (l *Listeners) take(i int) io.Closer {
	taken := l.passed[i]
	l.passed[i] = nil
	return taken
}

// listensAt reports whether ln is what net.Listen would return for addr. One for port 0 is recognised by its
// name.
func listensAt(ln net.Listener, addr string, sameName bool) bool {
	want, err := net.ResolveTCPAddr("tcp", addr)
	got, ok := ln.Addr().(*net.TCPAddr)
	if err != nil || !ok {
		return false
	}
	isKnownByName := want.Port == 0 && sameName
	if want.Port != got.Port && !isKnownByName {
		return false
	}
	// For no address and for 0.0.0.0, Go opens a socket with the address [::].
	wantsAll := want.IP == nil || want.IP.Equal(net.IPv4zero)
	return want.IP.Equal(got.IP) || (wantsAll && got.IP.IsUnspecified())
}

// Store closes what was passed and is not used any more, and lets systemd keep the rest for the next
// process. It reports whether there is a systemd to do so.
func (l *Listeners) Store() (kept bool, err error) {
	for i, name := range l.names {
		if l.passed[i] != nil {
			_ = l.passed[i].Close()
		}
		err = errors.Join(err, NotifySystemd("FDSTOREREMOVE=1\nFDNAME="+name))
	}
	l.names = nil
	l.passed = nil
	if os.Getenv(notifySocket) == "" || err != nil {
		return false, err
	}
	for name, ln := range l.used {
		socket, ok := ln.(syscall.Conn)
		if !ok {
			continue
		}
		raw, controlErr := socket.SyscallConn()
		if controlErr == nil {
			controlErr = raw.Control(func(fd uintptr) {
				err = errors.Join(err, notify("FDSTORE=1\nFDNAME="+name, int(fd)))
			})
		}
		err = errors.Join(err, controlErr)
	}
	return err == nil, err
}
