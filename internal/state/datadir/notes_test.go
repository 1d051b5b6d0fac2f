package datadir

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/rs/zerolog"
)

func TestTheNewestNoteIsOnDiskWhenTheDirectoryIsClosed(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for _, name := range []string{"a", "b"} {
		wg.Go(func() {
			for i := range 50 {
				d.Note(name, fmt.Append(nil, name, i))
			}
		})
	}
	wg.Wait()
	d.Close()
	for _, name := range []string{"a", "b"} {
		if data, err := d.Read(name); err != nil || string(data) != name+"49" {
			t.Errorf("got %s, %v", data, err)
		}
	}
}

func TestACrashSaysWhy(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]string{
		"panic: no route\n\ngoroutine 1 [running]:\n":                                "panic: no route",
		"runtime: goroutine stack exceeds\nfatal error: stack overflow\n\nruntime\n": "fatal error: stack overflow",
		"SIGQUIT: quit\nPC=0x1\n\ngoroutine 0\n":                                     "",
		"":                                                                           "",
	} {
		if got := crashReason(output); got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}

func TestANoteReplacesTheLastOneWhateverItsSize(t *testing.T) {
	path, large := t.TempDir(), strings.Repeat("x", 10_000)
	for _, want := range []string{"first", "again", "no", "longer", "", "", large + "a", large + "b"} {
		d, err := Open(path, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		d.Note("note", []byte(want))
		d.Close()
		if got, err := d.Read("note"); err != nil || string(got) != want {
			t.Errorf("got %.20q of %d bytes and %v, want %.20q of %d", got, len(got), err, want, len(want))
		}
	}
}
