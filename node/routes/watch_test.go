package routes

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func appendTo(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("more"); err != nil {
		t.Fatal(err)
	}
}

// awaitFileClock waits until a change of a file gets a later modification time than all earlier changes.
// The clock of a file system advances in steps of several milliseconds, or more.
func awaitFileClock(t *testing.T) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "clock")
	now := func() time.Time {
		appendTo(t, path)
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		return info.ModTime()
	}
	for began := now(); !now().After(began); {
		time.Sleep(time.Millisecond)
	}
}

func TestARouteFileIsWatchedThroughLinksAndWithoutItsNeighbours(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	link := func(target, name string) { // as Kubernetes replaces a volume
		if err := os.Symlink(target, at("next")); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(at("next"), at(name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, sub := range []string{"etc", "v1", "v2"} {
		if err := os.Mkdir(at(sub), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	appendTo(t, at("v1/routes.yaml"))
	appendTo(t, at("v2/routes.yaml"))
	appendTo(t, at("etc/log"))
	link("../v1", "etc/..data")
	link("..data/routes.yaml", "etc/routes.yaml")
	for _, tt := range []struct {
		what string
		do   func()
		due  bool
	}{
		{"a line of the log beside it", func() { appendTo(t, at("etc/log")) }, false},
		{"what is written to it", func() { appendTo(t, at("v1/routes.yaml")) }, true},
		{"another link on its way", func() { link("../v2", "etc/..data") }, true},
		{"a new file beside it, which may be included", func() { appendTo(t, at("etc/more.yaml")) }, true},
		{"its end", func() { _ = os.Remove(at("v2/routes.yaml")) }, true},
	} {
		w := watchFiles([]string{at("etc/routes.yaml")})
		awaitFileClock(t)
		tt.do()
		if w.isDue() != tt.due {
			t.Errorf("after %s the file is due: %v, want %v", tt.what, !tt.due, tt.due)
		}
	}
}

// What is written in pieces is read once it is whole.
func TestAFileIsReadOnceNothingIsWrittenAnyMore(t *testing.T) {
	const writes = 10
	for name, tt := range map[string]struct {
		pause time.Duration // between two writes
		whole int32         // writes after which the file is as long as before
	}{"an editor": {time.Millisecond, 0}, "a slow copy": {500 * time.Millisecond, writes}} {
		path := filepath.Join(t.TempDir(), "routes.yaml")
		synctest.Test(t, func(t *testing.T) {
			var written atomic.Int32
			go func() {
				for range writes {
					time.Sleep(tt.pause)
					appendTo(t, path)
					written.Add(1)
				}
			}()
			watchFiles([]string{path}).waitQuiet(t.Context(), func() bool { return written.Load() < tt.whole })
			if got := written.Load(); got < writes {
				t.Errorf("%s: read after %d of %d writes", name, got, writes)
			}
		})
	}
}
