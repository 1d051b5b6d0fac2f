package logs

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/rs/zerolog"
)

// This file appends lines to a log file that another program rotates, such as logrotate.

// mode keeps other users out, because an access log has the addresses and URLs of clients.
const mode = 0o640

// File is an open log file. One goroutine may call Write while others call Reopen.
type File struct {
	// Events logs when writes begin to fail, and when they succeed again. Set it before the first Write.
	Events zerolog.Logger

	path    string
	current atomic.Pointer[os.File]
	failing bool // whether the last Write has failed
}

// OpenFile opens the file at path for appending, and creates it if it does not exist.
func OpenFile(path string) (*File, error) {
	f := &File{path: path, Events: zerolog.Nop()}
	if err := f.Reopen(); err != nil {
		return nil, err
	}
	return f, nil
}

// Reopen switches to the file that has the path now. After an error, the previous file stays in use.
func (f *File) Reopen() error {
	// Without O_NONBLOCK, opening a named pipe would wait until the pipe has a reader.
	next, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, mode)
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf(
			"%w; the systemd unit allows only /var/log/meshgw, unless you add a directory to ReadWritePaths",
			err,
		)
	}
	if err != nil {
		return err
	}
	if previous := f.current.Swap(next); previous != nil {
		_ = previous.Close() // nothing is buffered, so Write has reported all errors
	}
	return nil
}

// Write appends whole lines. If the disk fills up in the middle of a line, it removes the beginning of that line.
func (f *File) Write(lines []byte) (int, error) {
	n, err := f.write(lines)
	switch {
	case err != nil && !f.failing:
		f.Events.Error().Err(err).Str("file", f.path).Msg("cannot write the access log; its lines are dropped")
	case err == nil && f.failing:
		f.Events.Info().Str("file", f.path).Msg("the access log is written again")
	}
	f.failing = err != nil
	return n, err
}

// Close closes the file.
func (f *File) Close() error { return f.current.Load().Close() }

func (f *File) write(lines []byte) (written int, err error) {
	for {
		file := f.current.Load()
		n, err := file.Write(lines[written:])
		if err == nil {
			return len(lines), nil
		}
		whole := bytes.LastIndexByte(lines[written:written+n], '\n') + 1
		written += whole
		removeEnd(file, n-whole)
		if !errors.Is(err, os.ErrClosed) || f.current.Load() == file {
			return written, err
		}
		// Reopen has closed the file meanwhile, so the remaining lines go to the new file.
	}
}

// removeEnd removes the last n bytes of a file. Otherwise the next line would continue an incomplete line.
func removeEnd(file *os.File, n int) {
	if n == 0 {
		return
	}
	if info, err := file.Stat(); err == nil {
		_ = file.Truncate(info.Size() - int64(n)) // a pipe cannot be truncated
	}
}
