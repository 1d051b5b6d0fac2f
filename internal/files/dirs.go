package files

import (
	"errors"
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

// Resolve returns path without symbolic links. It returns ErrOutside unless the directories contain
// both path and the result.
func (d Dirs) Resolve(path string) (string, error) {
	if !d.Contain(path) {
		return "", ErrOutside
	}
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	if d.Contain(resolved) {
		return resolved, nil
	}
	for _, dir := range d { // a directory may itself be a link, as /var/run is
		if target, err := filepath.EvalSymlinks(dir); err == nil && isBelow(target, resolved) {
			return resolved, nil
		}
	}
	return "", ErrOutside
}

func isBelow(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}
