package datadir

import (
	"os"
	"sync"
	"time"
)

// writes has the start times of the writes in progress. A frozen disk returns no error, so only they reveal it.
type writes struct {
	mu    sync.Mutex
	began map[*time.Time]struct{}
}

// begin records a write, and returns the function that ends it.
func (w *writes) begin() (end func()) {
	at := new(time.Now())
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.began == nil {
		w.began = map[*time.Time]struct{}{}
	}
	w.began[at] = struct{}{}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.began, at)
	}
}

// Stalled returns how long the oldest write in progress has been waiting for the disk, or zero if there is none.
func (d *Dir) Stalled() (longest time.Duration) {
	d.writes.mu.Lock()
	defer d.writes.mu.Unlock()
	for at := range d.writes.began {
		longest = max(longest, time.Since(*at))
	}
	return longest
}

// Probe touches the lock file, so that Stalled notices a frozen file system while the node has nothing to save. It
// blocks until the file system responds.
func (d *Dir) Probe() {
	defer d.writes.begin()()
	_ = os.Chtimes(d.lock.Name(), time.Time{}, time.Now()) // Write reports a disk that fails
}
