package saved

import (
	"errors"
	"fmt"
	"time"
)

// Errors of Commit. Nothing has changed after either error.
var (
	ErrUnsaved = errors.New("the change could not be written to disk")
	ErrBehind  = errors.New("this node is still fetching the state of the mesh: try again in a few seconds")
)

// Mesh is what a File needs from the mesh to commit changes. Each function may be nil.
type Mesh struct {
	// Push sends the changes of the state to the other nodes.
	Push func()

	// AwaitStart waits until a starting node has tried to fetch the state from the mesh. It returns false if
	// that takes more than a few seconds.
	AwaitStart func() bool

	// AwaitComplete waits until the node has the data of its mesh. It returns false if that takes more than a few seconds.
	AwaitComplete func() bool

	// BehindSince returns since when other nodes may have changes that this node lacks, because it has just
	// started or cannot reach them. It returns zero if there is no reason to think so.
	BehindSince func() time.Time
}

// Connect sets how the File reaches the mesh. It must be called before the first Commit.
func (f *File) Connect(mesh Mesh) { f.mesh = mesh }

// AwaitStart waits until a starting node has the mesh's data and has asked for newer entries, or returns ErrBehind.
// The admin router already waits for the data state that a call declares. AwaitStart is for the calls that need more
// for some callers or entries.
func (f *File) AwaitStart() error {
	if f.mesh.AwaitComplete != nil && !f.mesh.AwaitComplete() {
		return ErrBehind
	}
	return f.AwaitFirstFetch()
}

// AwaitFirstFetch is like AwaitStart, but does not need the mesh to answer. That is enough for a write that replaces
// whatever the mesh has. Commit calls it.
func (f *File) AwaitFirstFetch() error {
	if f.mesh.AwaitStart != nil && !f.mesh.AwaitStart() {
		return ErrBehind
	}
	return nil
}

// A commit is a call of Commit that waits for the disk.
type commit struct {
	key     string
	prepare func() ([]byte, error)

	// File.mu guards the results.
	done   bool
	change []byte
	err    error
}

// Commit makes a change that a user has asked for. The change is on disk before this node uses it or any other
// node sees it. If Commit returns an error, nothing has changed.
//
// prepare checks the request against the current state, and returns the change for Content.Merge without
// applying it. It returns nil if there is nothing to change. key names the entry that the change affects.
// Concurrent changes of different keys share one write to disk.
func (f *File) Commit(key string, prepare func() (change []byte, err error)) (changed bool, err error) {
	if err := f.AwaitFirstFetch(); err != nil {
		return false, err
	}
	c := &commit{key: key, prepare: prepare}
	f.queueMu.Lock()
	f.queue = append(f.queue, c)
	f.queueMu.Unlock()
	f.mu.Lock()
	for !c.done {
		f.commitAll(f.takeBatch())
	}
	changed = c.change != nil && c.err == nil
	err = c.err
	f.mu.Unlock()
	if changed && f.mesh.Push != nil {
		f.mesh.Push()
	}
	return changed, err
}

// takeBatch removes the first commit of each key from the queue. A later commit of that key has to see the
// result of the first commit.
func (f *File) takeBatch() (batch []*commit) {
	f.queueMu.Lock()
	defer f.queueMu.Unlock()
	keys := map[string]bool{}
	waiting := f.queue
	f.queue = nil
	for _, c := range waiting {
		if keys[c.key] {
			f.queue = append(f.queue, c)
		} else {
			keys[c.key] = true
			batch = append(batch, c)
		}
	}
	return batch
}

// commitAll writes the state with the changes of batch, and then applies the changes. The caller holds f.mu.
func (f *File) commitAll(batch []*commit) {
	var accepted []*commit
	var changes []byte
	for _, c := range batch {
		c.done = true
		if c.change, c.err = c.prepare(); c.err == nil {
			accepted = append(accepted, c)
			changes = append(changes, c.change...)
		}
	}
	// A request that changes nothing is acknowledged too, so after a failure its value has to be written first.
	if len(accepted) == 0 || (changes == nil && !f.failed) {
		return
	}
	err := f.writeChanges(changes)
	for _, c := range accepted {
		if err != nil {
			c.err = fmt.Errorf("%w: %w", ErrUnsaved, err)
		} else if c.change != nil {
			c.err = f.content.Merge(c.change)
		}
		if c.err != nil {
			f.Touch() // the file may have the rejected change
		}
	}
	if f.parts != nil && err == nil && f.saveParts() != nil {
		f.Touch() // the changes are safe, and Run reports the error
	}
	if f.content.SeenWrites != nil {
		f.Touch() // Run saves them
	}
}

// writeChanges puts changes on disk that the state does not have yet. The caller holds f.mu.
func (f *File) writeChanges(changes []byte) error {
	if f.parts != nil {
		return f.writePending(changes)
	}
	return f.write(append(f.content.Snapshot(), changes...), nil)
}
