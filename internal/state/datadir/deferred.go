package datadir

import (
	"slices"
	"sync"
)

// Deferring is a Dir whose Write cannot fail. It lets a node migrate its files on a full or read-only disk.
//
// A file that could not be written stays in memory, where Read and Exists of the Dir find it. Each later Write or
// Append first writes these files in their order, and fails if it cannot. Nothing that depends on a migrated file thus
// reaches the disk before that file does.
type Deferring struct{ *Dir }

// Write replaces a file now, or before the next file is written.
func (d Deferring) Write(name string, data []byte) error {
	if err := d.Dir.Write(name, data); err != nil {
		d.log.Warn().Err(err).Str("file", name).Msg("could not write a file of the data directory")
		d.deferred.add(name, data)
	}
	return nil
}

// deferred has the files that Deferring could not write, oldest first.
type deferred struct {
	mu    sync.Mutex
	files []deferredFile
}

type deferredFile struct {
	name string
	data []byte
}

func (q *deferred) add(name string, data []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.files = append(q.files, deferredFile{name, data})
}

// find returns the newest content of a file.
func (q *deferred) find(name string) (data []byte, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, f := range slices.Backward(q.files) {
		if f.name == name {
			return slices.Clone(f.data), true
		}
	}
	return nil, false
}

// drop forgets a file that is removed or renamed.
func (q *deferred) drop(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.files = slices.DeleteFunc(q.files, func(f deferredFile) bool { return f.name == name })
}

// flush writes the files until one fails.
func (q *deferred) flush(write func(name string, data []byte) error) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.files) > 0 {
		if err := write(q.files[0].name, q.files[0].data); err != nil {
			return err
		}
		q.files = slices.Delete(q.files, 0, 1)
	}
	return nil
}
