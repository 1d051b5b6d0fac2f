package routes

import (
	"bytes"
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const (
	fileEvents = unix.IN_MODIFY | unix.IN_CLOSE_WRITE
	// IN_EXCL_UNLINK leaves out a program that still writes to a file which another file has replaced.
	directoryEvents = fileEvents | unix.IN_MOVE | unix.IN_DELETE | unix.IN_EXCL_UNLINK
)

// writers follows which files a program has modified and not closed yet. It uses inotify directly, because fsnotify
// does not report closes. A nil *writers finds no writer. It is not safe for concurrent use.
type writers struct {
	fd      int
	watches map[int]bool
	open    map[watchedFile]bool
	buffer  [4096]byte
}

// watchedFile is an entry of a watched directory, or a watched file if name is empty.
type watchedFile struct {
	watch int
	name  string
}

func watchWriters() (*writers, error) {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("inotify_init1", err)
	}
	return &writers{fd: fd, open: map[watchedFile]bool{}}, nil
}

// unfinished returns a path that is being written, or "". From then on, it watches only these paths and their
// directories.
func (w *writers) unfinished(paths []string) (found string) {
	if w == nil {
		return ""
	}
	watches := map[int]bool{}
	files := map[watchedFile]string{}
	add := func(watched string, events uint32, name, path string) {
		if watch, err := unix.InotifyAddWatch(w.fd, watched, events); err == nil { // the file may be missing
			watches[watch] = true
			files[watchedFile{watch, name}] = path
		}
	}
	for _, path := range paths {
		// The directory reports new files. It does not report the target of a link, or a file that is mounted into it.
		add(filepath.Dir(path), directoryEvents, filepath.Base(path), path)
		add(path, fileEvents, "", path)
	}
	for watch := range w.watches {
		if !watches[watch] {
			_, _ = unix.InotifyRmWatch(w.fd, uint32(watch)) // fails if the file has been deleted
		}
	}
	w.watches = watches
	w.readEvents()
	maps.DeleteFunc(w.open, func(f watchedFile, _ bool) bool { return !watches[f.watch] })
	for file, path := range files {
		if w.open[file] {
			found = max(found, path)
		}
	}
	return found
}

// readEvents updates w.open.
func (w *writers) readEvents() {
	for w != nil {
		n, err := unix.Read(w.fd, w.buffer[:])
		if err != nil {
			return // no event is left
		}
		for event := w.buffer[:n]; len(event) > 0; {
			mask := binary.NativeEndian.Uint32(event[4:])
			end := unix.SizeofInotifyEvent + int(binary.NativeEndian.Uint32(event[12:]))
			file := watchedFile{
				watch: int(int32(binary.NativeEndian.Uint32(event))),
				name:  string(bytes.TrimRight(event[unix.SizeofInotifyEvent:end], "\x00")),
			}
			switch {
			case mask&unix.IN_Q_OVERFLOW != 0:
				clear(w.open) // a close may have been lost
			case mask&unix.IN_MODIFY != 0:
				w.open[file] = true
			default:
				delete(w.open, file)
			}
			event = event[end:]
		}
	}
}

// forget treats all files as finished until they are modified again.
func (w *writers) forget() {
	if w != nil {
		w.readEvents()
		clear(w.open)
	}
}

func (w *writers) close() {
	if w != nil {
		_ = unix.Close(w.fd) // nothing was written
	}
}
