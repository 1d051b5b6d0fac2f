// Package files loads values such as tokens and certificates from files, and reloads them when the
// files change.
package files

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// checkEvery is how long a change may go unnoticed.
const checkEvery = 5 * time.Second

// Value is safe for concurrent use.
type Value[T any] struct {
	paths []string
	read  func() (T, error)
	log   *slog.Logger

	givesAccess bool // the value is dropped while the files are unusable

	mu      sync.Mutex
	current T
	changed []time.Time // the modification times of the files that current comes from
	checked time.Time
	failed  bool // the last read has failed
}

// Read returns the value that read makes of the files at paths.
func Read[T any](log *slog.Logger, read func() (T, error), paths ...string) (*Value[T], error) {
	v := &Value[T]{paths: paths, read: read, log: log, checked: time.Now()}
	v.changed = v.times()
	var err error
	v.current, err = read()
	return v, err
}

// ReadAccess is like Read, for a value that gives clients access. While the files are unusable, Get returns the zero
// value, because the change may have removed a client.
func ReadAccess[T any](log *slog.Logger, read func() (T, error), paths ...string) (*Value[T], error) {
	v, err := Read(log, read, paths...)
	v.givesAccess = true
	return v, err
}

// Get returns the value as it is in the files. While they can't be read, a value of Read stays as it was.
func (v *Value[T]) Get() T {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := time.Now()
	if now.Sub(v.checked) < checkEvery {
		return v.current
	}
	v.checked = now
	times := v.times()
	hasChanged := !slices.EqualFunc(times, v.changed, time.Time.Equal)
	if !hasChanged && !v.failed {
		return v.current
	}
	v.changed = times
	next, err := v.read()
	v.failed = err != nil
	if err == nil {
		v.current = next
		v.log.Info("read again", "files", v.paths)
		return v.current
	}
	if hasChanged {
		v.log.Error("read again", "files", v.paths, "error", err)
	}
	if v.givesAccess {
		v.current = *new(T)
	}
	return v.current
}

// ReadText returns the text of a file, however an editor has saved it.
func ReadText(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if data, err = textfile.Decode(data); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(data), nil
}

func (v *Value[T]) times() []time.Time {
	times := make([]time.Time, len(v.paths))
	for i, path := range v.paths {
		if info, err := os.Stat(path); err == nil {
			times[i] = info.ModTime()
		}
	}
	return times
}
