package machine

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// socketPath returns a new path that is short enough for a socket.
func socketPath(t *testing.T) string {
	t.Helper()
	t.Chdir(t.TempDir())
	return "notify"
}

func TestSystemdIsTold(t *testing.T) {
	socket := socketPath(t)
	heard, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer heard.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	if err := NotifySystemd("READY=1"); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 64)
	n, err := heard.Read(b)
	if got := string(b[:n]); err != nil || got != "READY=1" {
		t.Errorf("heard %q, %v", got, err)
	}
}

func TestWithoutSystemdNothingIsSent(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	if err := NotifySystemd("READY=1"); err != nil {
		t.Error(err)
	}
	t.Setenv("NOTIFY_SOCKET", filepath.Join(t.TempDir(), "gone"))
	if err := NotifySystemd("READY=1"); err == nil || !strings.Contains(err.Error(), "notify systemd") {
		t.Errorf("of a socket that is not there: %v", err)
	}
}

func TestASystemdThatHangsIsNotWaitedFor(t *testing.T) {
	socket := socketPath(t)
	deaf, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer deaf.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	for range 100_000 { // more than it takes without reading
		if err = notifyWithin(time.Millisecond, "WATCHDOG=1"); err != nil {
			break
		}
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestTheJournalIsRecognised(t *testing.T) {
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	stream, other := os.NewFile(uintptr(ends[0]), "stream"), os.NewFile(uintptr(ends[1]), "other")
	defer stream.Close()
	defer other.Close()
	var s syscall.Stat_t
	if err := syscall.Fstat(ends[0], &s); err != nil {
		t.Fatal(err)
	}
	t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", s.Dev, s.Ino))
	if !IsJournal(stream) || IsJournal(other) {
		t.Errorf("the stream %t, another %t", IsJournal(stream), IsJournal(other))
	}
}
