// Package disktest makes writes fail in tests, also in those that run as root.
package disktest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// CrampedPath returns another path of dir, which is so long that only file names up to the length of longestName fit.
// Such files can be read and renamed, but not replaced atomically, because a temporary file has a longer name.
func CrampedPath(t *testing.T, dir, longestName string) string {
	t.Helper()
	path := t.TempDir()
	length := unix.PathMax - 1 - len("/"+longestName)
	for length-len(path) > 200 {
		path = filepath.Join(path, strings.Repeat("d", 100))
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(path, strings.Repeat("l", length-len(path)-1))
	if err := os.Symlink(dir, path); err != nil {
		t.Fatal(err)
	}
	return path
}
