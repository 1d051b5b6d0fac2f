package datadir

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/disk"
)

// noteWait is how long Note waits for the disk.
const noteWait = 50 * time.Millisecond

// notes are small files that are written without waiting for a slow disk.
type notes struct {
	mu      sync.Mutex
	pending map[string][]byte // the newest content, by name
	idle    chan struct{}     // closed when nothing is pending; nil if nothing is
	writer  sync.WaitGroup
}

// Note replaces a small file. The content outlives the process at once, but maybe not the
// machine. If the disk is slow, Note returns before the file is written; the newest content
// follows.
func (d *Dir) Note(name string, data []byte) {
	n := &d.notes
	n.mu.Lock()
	if n.pending == nil {
		n.pending = map[string][]byte{}
	}
	n.pending[name] = data
	if n.idle == nil {
		n.idle = make(chan struct{})
		n.writer.Go(d.writeNotes)
	}
	idle := n.idle
	n.mu.Unlock()
	select {
	case <-idle:
	case <-time.After(noteWait):
	}
}

// writeNotes writes what is pending.
func (d *Dir) writeNotes() {
	n := &d.notes
	for {
		n.mu.Lock()
		pending := n.pending
		if n.pending = nil; len(pending) == 0 {
			close(n.idle)
			n.idle = nil
			n.mu.Unlock()
			return
		}
		n.mu.Unlock()
		for name, data := range pending {
			path := filepath.Join(d.path, name)
			err := os.WriteFile(path+".new", data, 0o600)
			if err == nil {
				err = disk.Rename(path+".new", path)
			}
			if err != nil {
				d.log.Warn().Err(err).Str("file", name).Msg("could not write a file of the data directory")
			}
		}
	}
}
