package machine

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"
)

// notifySocket is the variable in which systemd names the socket for notifications.
const notifySocket = "NOTIFY_SOCKET"

// NotifySystemd sends a state such as READY=1 or STOPPING=1 to systemd (see sd_notify(3)).
// It does nothing unless a unit of type notify started this process.
func NotifySystemd(state string) error { return notify(state) }

// IsJournal reports whether journald reads what is written to f. For services systemd names the stream in a
// variable (see systemd.exec(5)), for systemd-cat it does not.
func IsJournal(f *os.File) bool {
	raw, err := f.SyscallConn()
	if err != nil {
		return false
	}
	var found bool
	err = raw.Control(func(fd uintptr) {
		var s syscall.Stat_t
		named := syscall.Fstat(int(fd), &s) == nil && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", s.Dev, s.Ino)
		peer, _ := syscall.Getpeername(int(fd))
		socket, ok := peer.(*syscall.SockaddrUnix)
		found = named || (ok && socket.Name == "/run/systemd/journal/stdout")
	})
	return found && err == nil
}

// notifyTimeout is long enough for a busy systemd. Nobody may wait for ever for one that hangs.
const notifyTimeout = 5 * time.Second

// notify is NotifySystemd with copies of descriptors.
func notify(state string, descriptors ...int) error {
	return notifyWithin(notifyTimeout, state, descriptors...)
}

func notifyWithin(timeout time.Duration, state string, descriptors ...int) error {
	socket := os.Getenv(notifySocket)
	if socket == "" {
		return nil
	}
	conn, err := net.Dial("unixgram", socket) // a leading @ means an abstract socket, for Go too
	if err == nil {
		err = errors.Join(conn.SetWriteDeadline(time.Now().Add(timeout)), send(conn, state, descriptors), conn.Close())
	}
	if err != nil {
		return fmt.Errorf("notify systemd: %w", err)
	}
	return nil
}

func send(conn net.Conn, state string, descriptors []int) error {
	if len(descriptors) == 0 {
		_, err := conn.Write([]byte(state))
		return err
	}
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	var sent error
	err = raw.Write(func(fd uintptr) (done bool) {
		sent = syscall.Sendmsg(int(fd), []byte(state), syscall.UnixRights(descriptors...), nil, 0)
		return !errors.Is(sent, syscall.EAGAIN)
	})
	return errors.Join(err, sent)
}
