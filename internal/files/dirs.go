package files

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// ErrOutside is returned for a path that is not in one of the allowed directories.
var ErrOutside = errors.New("outside the allowed directories")

// Dirs are the directories that a node setting allows routes to use. The paths are absolute.
type Dirs []string

// Contain reports whether path is one of the directories or below one of them. It only compares names.
func (d Dirs) Contain(path string) bool {
	return slices.ContainsFunc(d, func(dir string) bool { return isBelow(dir, path) })
}

// Expose reports whether path is in the directories by its name, or after following symbolic links. The path
// may be relative, and need not exist yet.
func (d Dirs) Expose(path string) bool {
	// Abs fails only without a working directory, and then the path cannot be used.
	path, _ = filepath.Abs(path)
	isInDir := func(dir string) bool { return isBelow(followLinks(dir), followLinks(path)) }
	return d.Contain(path) || slices.ContainsFunc(d, isInDir)
}

// followLinks resolves the links in the part of an absolute path that exists.
func followLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(followLinks(parent), filepath.Base(path))
	}
	return path
}

// Resolve returns path without symbolic links. It returns ErrOutside unless the directories contain
// both path and the result.
func (d Dirs) Resolve(path string) (string, error) {
	_, resolved, err := d.locate(path)
	return resolved, err
}

// OpenRoot opens the directory that Resolve returns. The result is inside the allowed directories even if
// links are changed during the call.
func (d Dirs) OpenRoot(path string) (*os.Root, error) {
	dir, resolved, err := d.locate(path)
	if err != nil {
		return nil, err
	}
	relative, err := filepath.Rel(dir, resolved)
	if err != nil {
		return nil, err
	}
	allowed, err := os.OpenRoot(dir + "/") // the slash keeps a named pipe from being opened
	if err != nil {
		return nil, err
	}
	defer func() { _ = allowed.Close() }()
	return allowed.OpenRoot(relative + "/.")
}

// locate is like Resolve, and also returns the directory that contains the result.
func (d Dirs) locate(path string) (dir, resolved string, err error) {
	if !d.Contain(path) {
		return "", "", ErrOutside
	}
	if resolved, err = filepath.EvalSymlinks(path); err != nil {
		return "", "", err
	}
	for _, dir := range d {
		if isBelow(dir, resolved) {
			return dir, resolved, nil
		}
		// A directory may itself be a link, as /var/run is.
		if target, err := filepath.EvalSymlinks(dir); err == nil && isBelow(target, resolved) {
			return target, resolved, nil
		}
	}
	return "", "", ErrOutside
}

func isBelow(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}
