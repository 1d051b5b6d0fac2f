package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rs/zerolog"
)

const lockFile = "lock"

// Dir is a data directory. One process at a time can open it.
type Dir struct {
	path string
	lock *os.File
	log  zerolog.Logger

	failures    failures
	damaged     sync.Map // the names of the files that were set aside, in this run or earlier
	unmoved     sync.Map // the files that need recovery but could not be renamed, as on a read-only disk
	writes      writes
	notes       notes
	deferred    deferred
	inventory   inventory
	beforeClose func() // nil = nothing
}

// Open creates the directory if it does not exist, and locks it if the file system has locks.
func Open(path string, log zerolog.Logger) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("make data dir: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(path, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if errors.Is(err, syscall.EROFS) {
		// Linux mounts a failing disk again as read-only. The node can serve what is on it.
		if existing, missing := os.Open(filepath.Join(path, lockFile)); missing == nil {
			lock = existing
			err = nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("open data dir: %w", err)
	}
	switch err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); {
	case err == nil:
	// The file system has no locks, such as NFS without a lock service.
	case errors.Is(err, syscall.ENOLCK), errors.Is(err, errors.ErrUnsupported), errors.Is(err, syscall.EINVAL):
		log.Warn().
			Err(err).
			Str("file", lock.Name()).
			Msg("the file system of the data directory has no locks: make sure that no other node uses this directory")
	case errors.Is(err, syscall.EWOULDBLOCK):
		defer func() { _ = lock.Close() }()
		return nil, fmt.Errorf(
			"data dir %s is in use by another meshgw process%s. A node that was stopped uses it until its requests have ended",
			path,
			holder(lock),
		)
	default:
		_ = lock.Close()
		return nil, fmt.Errorf("lock data dir %s: %w", path, err)
	}
	// Only the message above reads it, so errors do not matter.
	_ = lock.Truncate(0)
	_, _ = lock.WriteAt(fmt.Appendln(nil, os.Getpid()), 0)
	d := &Dir{path: path, lock: lock, log: log}
	d.removeTemporaryFiles()
	d.findDamaged()
	return d, nil
}

// holder returns the id of the process that holds the lock; empty if it is of an older release.
func holder(lock *os.File) string {
	text, _ := io.ReadAll(io.LimitReader(lock, 20))
	if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
		return fmt.Sprintf(" (pid %d)", pid)
	}
	return ""
}

// BeforeClose has f called by Close, and replaces the last f. It tells a process that ends in
// order from one that dies.
func (d *Dir) BeforeClose(f func()) { d.beforeClose = f }

// Close waits for notes that are not written yet, and unlocks the directory.
func (d *Dir) Close() {
	if d.beforeClose != nil {
		d.beforeClose()
	}
	d.notes.writer.Wait()
	// Closing is not enough while a process that is being started has a copy of the descriptor.
	_ = syscall.Flock(int(d.lock.Fd()), syscall.LOCK_UN)
	_ = d.lock.Close()
}

// Read returns the content of a file, or nil if it does not exist.
func (d *Dir) Read(name string) ([]byte, error) {
	if data, ok := d.deferred.find(name); ok {
		return data, nil
	}
	data, err := os.ReadFile(filepath.Join(d.path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// ReadJSON reads a file written by WriteJSON. It returns the zero value if the file does not
// exist. A damaged file is set aside and also returns the zero value.
func ReadJSON[T any](d *Dir, name string) (T, error) {
	var v, none T
	data, err := d.Read(name)
	if err != nil || data == nil {
		return none, err
	}
	if err := json.Unmarshal(data, &v); err != nil {
		d.SetAside(name, err)
		return none, nil
	}
	return v, nil
}

// Write replaces a file. After a crash, the file has either the old or the new content; once
// Write has returned nil, the new.
func (d *Dir) Write(name string, data []byte) error {
	isNew := strings.HasSuffix(name, stateSuffix) && !d.Exists(name)
	err := d.deferred.flush(d.write)
	if err == nil {
		err = d.write(name, data)
	}
	if err == nil && isNew {
		d.noteCreated(name)
	}
	d.failures.record(name, err, time.Now())
	return err
}

func (d *Dir) write(name string, data []byte) error {
	defer d.writes.begin()()
	path := filepath.Join(d.path, name)
	folder := filepath.Dir(path)
	// Other errors of Mkdir need no check, because Replace then fails too.
	if filepath.Dir(name) != "." && os.Mkdir(folder, 0o700) == nil {
		if err := syncFolder(d.path); err != nil {
			return err
		}
	}
	return Replace(path, data)
}

// Append adds data to the end of a file that Write has created. Once it has returned nil, the data outlives a crash.
// After an error or a crash, the file may end with a part of the data.
func (d *Dir) Append(name string, data []byte) error {
	if err := d.deferred.flush(d.write); err != nil {
		d.failures.record(name, err, time.Now())
		return err
	}
	defer d.writes.begin()()
	err := writeSynced(filepath.Join(d.path, name), os.O_APPEND, data)
	d.failures.record(name, err, time.Now())
	return err
}

// Size returns the size of a file, or zero if that is unknown.
func (d *Dir) Size(name string) int64 {
	info, err := os.Stat(filepath.Join(d.path, name))
	if err != nil {
		return 0
	}
	return info.Size()
}

func syncFolder(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	return dir.Sync()
}

// WriteJSON writes v as JSON.
func (d *Dir) WriteJSON(name string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return d.Write(name, data)
}

// Previous is the suffix of the copy that WriteKeeping makes.
const Previous = ".previous"

// WriteKeeping writes a file and keeps the previous content in a second file, in case the new
// one is damaged later. If the last file was damaged and set aside, the older copy stays. File
// systems without hard links keep no copy.
func (d *Dir) WriteKeeping(name string, data []byte) error {
	path := filepath.Join(d.path, name)
	_ = os.Remove(path + Previous + ".new") // left by a crash
	if os.Link(path, path+Previous+".new") == nil {
		_ = os.Rename(path+Previous+".new", path+Previous)
	}
	return d.Write(name, data)
}

// List returns the names of the files in a folder of the directory. A folder that does not exist has no files.
func (d *Dir) List(folder string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(d.path, folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names, err
}

// Exists reports whether a file exists.
func (d *Dir) Exists(name string) bool {
	if _, ok := d.deferred.find(name); ok {
		return true
	}
	_, err := os.Stat(filepath.Join(d.path, name))
	return err == nil
}

// Rename renames a file. It replaces a file that has the new name.
func (d *Dir) Rename(from, to string) error {
	d.noteRemoval(from)
	d.deferred.drop(from)
	d.deferred.drop(to)
	return os.Rename(filepath.Join(d.path, from), filepath.Join(d.path, to))
}

// Remove deletes a file if it exists.
func (d *Dir) Remove(name string) {
	d.noteRemoval(name)
	d.deferred.drop(name)
	if err := os.Remove(filepath.Join(d.path, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
		d.log.Warn().Err(err).Msg("could not remove a file of the data directory")
	}
}

// Delete is like Remove, but returns an error unless the file stays deleted after a crash.
func (d *Dir) Delete(name string) error {
	d.noteRemoval(name)
	d.deferred.drop(name)
	defer d.writes.begin()()
	if err := os.Remove(filepath.Join(d.path, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return syncFolder(d.path)
}

// Replace writes a file in any directory. Readers see either the old or the new content. A pipe or a device,
// such as /dev/null, stays what it is: it gets data, unless that would have to wait.
func Replace(path string, data []byte) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return writeNow(path, data)
	}
	return WriteAtomically(path, data, nil)
}

// ReplaceAnywhere is Replace for a file that may be writable without its folder, as one that is mounted
// alone. Such a file is written in place. Once ReplaceAnywhere has returned nil, the new content outlives a crash.
func ReplaceAnywhere(path string, data []byte) error {
	err := Replace(path, data)
	for _, fixed := range []error{syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.EBUSY} {
		if errors.Is(err, fixed) {
			return writeSynced(path, os.O_CREATE|os.O_TRUNC, data)
		}
	}
	return err
}

// writeNow writes to the start of a file that exists. If it is a pipe, it fails if nobody reads.
func writeNow(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	_ = f.SetWriteDeadline(time.Now().Add(time.Second)) // devices have none, and take what they get
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

func writeSynced(path string, flags int, data []byte) error {
	// With O_NONBLOCK, a pipe of this name cannot make the call wait.
	f, err := os.OpenFile(path, flags|os.O_WRONLY|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
