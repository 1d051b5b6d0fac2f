package disk_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/internal/disk"
)

// replace writes a file as a data directory does.
func replace(path, text string) error {
	f, err := os.Create(path + ".new")
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, disk.Sync(f), f.Close(), disk.Rename(path+".new", path))
}

func TestFilesAreReplacedWhileGarbageIsCollected(t *testing.T) {
	dir := t.TempDir()
	var all sync.WaitGroup
	for writer := range 4 {
		all.Go(func() {
			path := filepath.Join(dir, fmt.Sprint("größe ", writer))
			for i := range 20 {
				want := fmt.Sprint(writer, i)
				err := replace(path, want)
				if got, _ := os.ReadFile(path); err != nil || string(got) != want {
					t.Errorf("got %q and %v, want %q", got, err, want)
				}
				runtime.GC()
			}
		})
	}
	all.Wait()
}

func TestErrorsAreThoseOfPackageOS(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := replace(file, ""); err != nil {
		t.Fatal(err)
	}
	for _, names := range [][2]string{{file + "-missing", file}, {file, dir}, {file, "a\x00b"}} {
		got, want := disk.Rename(names[0], names[1]), os.Rename(names[0], names[1])
		if got == nil || got.Error() != want.Error() {
			t.Errorf("rename %q: got %v, want %v", names, got, want)
		}
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	got, want := disk.Sync(w), w.Sync()
	if _, ok := errors.AsType[*fs.PathError](got); !ok || got.Error() != want.Error() {
		t.Errorf("sync a pipe: got %v, want %v", got, want)
	}
}
