// Package repo finds the repository's files for tests, so that no test depends
// on how deep its package lies. A search that finds nothing fails the test,
// which would otherwise pass without having checked anything.
//
// Arguments are relative to the repository's root and use forward slashes.
// Results are absolute paths.
package repo

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The root is found from the working directory, because -trimpath removes the
// source paths from a test binary. This happens before a test can change it.
var root, errRoot = findRoot()

var mainModule = regexp.MustCompile(`(?m)^module github\.com/meshgw/meshgw\s*$`)

func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		// The modules below scripts have their own go.mod.
		if text, err := os.ReadFile(filepath.Join(dir, "go.mod")); err == nil && mainModule.Match(text) {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("the working directory is outside the repository")
		}
		dir = parent
	}
}

// Root returns the repository's root, for code that has no test to fail.
func Root() (string, error) { return root, errRoot }

// Path returns the path of a file or directory, and fails the test if it does
// not exist. Without elements, it returns the root.
func Path(tb testing.TB, elem ...string) string {
	tb.Helper()
	if errRoot != nil {
		tb.Fatal(errRoot)
	}
	path := filepath.Join(root, filepath.Join(elem...))
	if _, err := os.Stat(path); err != nil {
		tb.Fatal(err)
	}
	return path
}

// Read returns the content of a file, and fails the test if it is unreadable.
func Read(tb testing.TB, elem ...string) []byte {
	tb.Helper()
	data, err := os.ReadFile(Path(tb, elem...))
	if err != nil {
		tb.Fatal(err)
	}
	return data
}

// Glob returns the paths that match any of the patterns of [fs.Glob]. It fails
// the test if a pattern matches nothing.
func Glob(tb testing.TB, patterns ...string) []string {
	tb.Helper()
	files := os.DirFS(Path(tb))
	var paths []string
	for _, pattern := range patterns {
		matches, err := fs.Glob(files, pattern)
		if err != nil {
			tb.Fatalf("%s: %v", pattern, err)
		}
		if len(matches) == 0 {
			tb.Fatalf("no file of the repository matches %s", pattern)
		}
		for _, match := range matches {
			paths = append(paths, filepath.Join(root, match))
		}
	}
	return paths
}

// Files returns the files in and below dir whose names end in suffix, and fails
// the test if there are none. It skips hidden directories and node_modules.
func Files(tb testing.TB, dir, suffix string) []string {
	tb.Helper()
	top := Path(tb, dir)
	var paths []string
	err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := entry.Name()
		switch {
		case !entry.IsDir() && strings.HasSuffix(name, suffix):
			paths = append(paths, path)
		case entry.IsDir() && path != top && (name[0] == '.' || name == "node_modules"):
			return filepath.SkipDir
		}
		return nil
	})
	if err != nil {
		tb.Fatal(err)
	}
	if len(paths) == 0 {
		tb.Fatalf("no file below %s ends in %q", top, suffix)
	}
	return paths
}

// Rel returns a path that this package has returned, relative to the root and
// with forward slashes.
func Rel(path string) string {
	return filepath.ToSlash(strings.TrimPrefix(path, root+string(filepath.Separator)))
}
