package main

import (
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestANodeThatCannotStartReleasesTheSocketsThatSystemdKeeps(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket must be short
	const path = "notify"
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("LISTEN_PID", strconv.Itoa(os.Getpid()))
	t.Setenv("LISTEN_FDNAMES", "http")
	run(t.Context(), []string{"agent", "--weight", "typo"}, io.Discard, io.Discard)
	systemd.SetDeadline(time.Now().Add(5 * time.Second))
	message := make([]byte, 100)
	if n, _, err := systemd.ReadFrom(message); string(message[:n]) != "FDSTOREREMOVE=1\nFDNAME=http" {
		t.Errorf("systemd got %q, %v", message[:n], err)
	}
}

func TestAPermissionErrorNamesTheUserAndTheOwner(t *testing.T) {
	dir, uid := t.TempDir(), strconv.Itoa(os.Geteuid())
	var out strings.Builder
	printError(&out, &fs.PathError{Op: "open", Path: filepath.Join(dir, "lock"), Err: fs.ErrPermission})
	if !strings.Contains(out.String(), "runs as user "+uid) || !strings.Contains(out.String(), dir+" is user "+uid) {
		t.Errorf("got %q", out.String())
	}
}
