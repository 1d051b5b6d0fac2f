package logs_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/telemetry/logs"
)

func open(t *testing.T, path string) *logs.File {
	t.Helper()
	f, err := logs.OpenFile(path)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func TestRotationLosesNoLine(t *testing.T) {
	const lines, rotations = 20_000, 100
	path := filepath.Join(t.TempDir(), "access.log")
	f := open(t, path)
	var want strings.Builder
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := range lines {
			fmt.Fprintln(&want, i)
			fmt.Fprintln(f, i)
		}
	})
	for i := range rotations {
		must(t, os.Rename(path, fmt.Sprint(path, i)))
		must(t, f.Reopen())
	}
	writer.Wait()

	var got strings.Builder
	for i := range rotations {
		got.WriteString(read(t, fmt.Sprint(path, i)))
	}
	got.WriteString(read(t, path))
	if got.String() != want.String() {
		t.Errorf("the files have %d lines, want %d in their order", strings.Count(got.String(), "\n"), lines)
	}
}

func TestTheOldFileStaysInUseIfReopeningFails(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	f := open(t, path)
	must(t, os.Rename(path, path+".1"))
	must(t, os.Mkdir(path, 0o700))
	if err := f.Reopen(); err == nil {
		t.Error("a directory was opened as the log")
	}
	fmt.Fprintln(f, "kept")
	if got := read(t, path+".1"); got != "kept\n" {
		t.Errorf("the old file has %q, want the line", got)
	}
}

func TestATruncatedFileIsWrittenFromItsBeginning(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	f := open(t, path)
	fmt.Fprintln(f, "before")
	must(t, os.Truncate(path, 0))
	fmt.Fprintln(f, "after")
	if got := read(t, path); got != "after\n" {
		t.Errorf("the file has %q, want only the second line", got)
	}
}

func TestAPipeWithoutAReaderIsRejected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	if _, err := logs.OpenFile(path); err == nil {
		t.Error("got no error")
	}
}

func TestAFullDiskLeavesOnlyWholeLinesAndIsLoggedOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	f := open(t, path)
	var events bytes.Buffer
	f.Events = zerolog.New(&events)

	var usual syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 9, Max: usual.Max}))
	n, err := f.Write([]byte("first\nsecond\n"))
	fmt.Fprintln(f, "third")
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual))
	fmt.Fprintln(f, "fourth")

	if n != len("first\n") || err == nil {
		t.Errorf("Write returned %d and %v, want the length of the first line and an error", n, err)
	}
	if got := read(t, path); got != "first\nfourth\n" {
		t.Errorf("the file has %q, want the first and the fourth line", got)
	}
	if log := events.String(); strings.Count(log, "cannot write") != 1 || strings.Count(log, "written again") != 1 {
		t.Errorf("got the events %s, want one failure and one recovery", log)
	}
}
