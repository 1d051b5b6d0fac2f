package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/google/renameio/v2"
)

// WriteAtomically replaces the file or link at path in one step, and returns when the new content is on disk. Only its
// owner can read the new file, whatever the mode of the old file was. If prepare is not nil, it can change the mode and the
// owner before the file appears.
func WriteAtomically(path string, data []byte, prepare func(*os.File) error) error {
	err := writeAndRename(path, data, prepare)
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return &fs.PathError{Op: "write", Path: path, Err: errno} // without the random name of the temporary file
	}
	return err
}

func writeAndRename(path string, data []byte, prepare func(*os.File) error) error {
	folder := filepath.Dir(path)
	file, err := renameio.NewPendingFile(path, renameio.WithTempDir(folder), renameio.WithPermissions(0o600))
	if err != nil {
		return err
	}
	defer func() { _ = file.Cleanup() }()
	if _, err := file.Write(data); err != nil {
		return err
	}
	if prepare != nil {
		if err := prepare(file.File); err != nil {
			return err
		}
	}
	if err := file.CloseAtomicallyReplace(); err != nil {
		return err
	}
	err = syncFolder(folder)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // the file system cannot sync a folder
	}
	return err
}

// temporaryName matches the names of renameio's temporary files, which end with a random 63-bit number.
var temporaryName = regexp.MustCompile(`^\..+\d{10}$`)

// removeTemporaryFiles removes the files of writes that a crash has interrupted, so that they do not fill the disk.
func (d *Dir) removeTemporaryFiles() {
	for _, pattern := range []string{".*", "*/.*"} {
		names, _ := fs.Glob(os.DirFS(d.path), pattern) // it only fails for a malformed pattern
		for _, name := range names {
			if temporaryName.MatchString(filepath.Base(name)) {
				d.Remove(name)
			}
		}
	}
}
