package staticfiles

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var (
	errNotFound    = errors.New("no such file")
	errIsDirectory = errors.New("is a directory")
	errNotRegular  = errors.New("not a regular file")
	errLink        = errors.New("a symbolic link is absolute or leads out of the directory")
	errChanged     = errors.New("the file changed while it was read")
	errNoDirectory = errors.New("the directory is not available")
)

// openFlags keep a named pipe from blocking, and a terminal from becoming that of the process.
const openFlags = os.O_RDONLY | unix.O_NONBLOCK | unix.O_NOCTTY

// directory finds and opens the files of one route. It is safe for concurrent use.
//
// Only openConfined decides that a file is inside the directory, by opening it through os.Root. The faster
// calls with a plain path follow any link, so their results only count if they have the version that it saw.
type directory struct {
	*fileServer
	path    string
	loading [16]sync.Mutex // by inode, so that concurrent requests hash a file only once
}

func newDirectory(f *fileServer, path string) *directory {
	return &directory{fileServer: f, path: path}
}

// pathOf returns the path of a file, which is also its key in the cache. The double slash marks the end of the
// directory, because a link that stays inside one directory may lead out of a route's subdirectory.
func (d *directory) pathOf(name string) string { return d.path + "//" + name }

func isAbsent(err error) bool {
	if err == nil {
		return false
	}
	return errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, unix.ENOTDIR) ||
		errors.Is(err, unix.ENAMETOOLONG) ||
		errors.Is(err, unix.ELOOP)
}

// isRefusedLink reports whether os.Root has refused a path. It does not export that error, but all its other errors
// come from system calls.
func isRefusedLink(err error) bool {
	_, isErrno := errors.AsType[syscall.Errno](err)
	return err != nil && !isErrno
}

// load returns the file for a result of openConfined, and reads it unless it is in the cache.
func (d *directory) load(name string, opened *os.File, v version) (*file, error) {
	lock := &d.loading[v.inode%uint64(len(d.loading))]
	lock.Lock()
	defer lock.Unlock()
	f := &file{version: v, name: name, path: d.pathOf(name)}
	if cached := d.cache.get(f.path, v); cached != nil {
		return cached, nil
	}
	settled := v.isSettled(time.Now())
	n, err := f.read(opened)
	d.hashed.Add(float64(n))
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errChanged
	case err != nil:
		return nil, err
	case settled:
		d.cache.put(f)
	}
	return f, nil
}

func (d *directory) openConfined(name string) (*os.File, version, error) {
	root, err := d.roots.OpenRoot(d.path)
	if err != nil {
		return nil, version{}, fmt.Errorf("%w: %w", errNoDirectory, err)
	}
	defer func() { _ = root.Close() }()
	opened, v, err := openRegular(root, name)
	if isAbsent(err) {
		err = errNotFound
	}
	return opened, v, err
}

// openRegular opens a regular file in root.
func openRegular(root *os.Root, name string) (*os.File, version, error) {
	opened, err := root.OpenFile(name, openFlags, 0)
	if err != nil {
		switch {
		case isRefusedLink(err):
			err = errLink
		case errors.Is(err, unix.ENXIO): // a socket
			err = errNotRegular
		}
		return nil, version{}, err
	}
	v, err := statRegular(opened)
	if err != nil {
		_ = opened.Close()
		return nil, version{}, err
	}
	return opened, v, nil
}

func statRegular(opened *os.File) (version, error) {
	var st unix.Stat_t
	err := unix.Fstat(int(opened.Fd()), &st)
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
	case unix.S_IFDIR:
		err = errIsDirectory
	default:
		err = cmp.Or(err, errNotRegular)
	}
	return versionOf(&st), err
}

// open opens f for sending. It returns errChanged if the path no longer leads to that version.
func (d *directory) open(f *file) (*os.File, error) {
	fd, err := unix.Open(f.path, openFlags|unix.O_CLOEXEC, 0) // os.Open would try to add the file to the poller
	if isAbsent(err) {
		return nil, errChanged
	}
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil || versionOf(&st) != f.version {
		_ = unix.Close(fd)
		return nil, errChanged
	}
	return os.NewFile(uintptr(fd), f.path), nil
}

// exists reports whether the directory itself exists.
func (d *directory) exists() bool {
	var st unix.Stat_t
	return unix.Stat(d.path, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFDIR
}
