package datadir

import (
	"maps"
	"sync"
	"time"
)

// retryWindow is longer than the pause after which the owner of a file repeats a write that has failed.
const retryWindow = 15 * time.Second

// failures has the writes that have failed, by the name of the file.
//
// Some files are written only once, such as the identity. Their failure ends when another write succeeds after
// retryWindow. An earlier success proves nothing, because a disk can have room for a small file and not for a large one.
type failures struct {
	mu     sync.Mutex
	byName map[string]failure
}

type failure struct {
	reason string
	at     time.Time
}

// record notes the result of a write.
func (f *failures) record(name string, err error, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		maps.DeleteFunc(f.byName, func(other string, failed failure) bool {
			return other == name || now.Sub(failed.at) > retryWindow
		})
		return
	}
	if f.byName == nil {
		f.byName = map[string]failure{}
	}
	f.byName[name] = failure{reason: err.Error(), at: now}
}

// Unsaved returns why a file could not be written. It returns "" if the directory can be written again.
func (d *Dir) Unsaved() (why string) {
	d.failures.mu.Lock()
	defer d.failures.mu.Unlock()
	for _, failed := range d.failures.byName {
		return failed.reason
	}
	return ""
}
