package datadir

import (
	"os"
	"path/filepath"
	"sync"
	"time"
)

// noteWait is how long Note waits for the disk.
const noteWait = 50 * time.Millisecond

// pageSize is how many bytes Linux writes to a file either all or not at all, if the process dies meanwhile.
const pageSize = 4096

// notes are small files that are written without waiting for a slow disk.
type notes struct {
	mu      sync.Mutex
	pending map[string][]byte // the newest content, by name
	idle    chan struct{}     // closed when nothing is pending; nil if nothing is
	writer  sync.WaitGroup
}

// Note replaces a small file. The content outlives the process at once, but maybe not the
// machine. If the disk is slow, Note returns before the file is written; the newest content
// follows. A note of up to 4 KiB that keeps its size is written in place.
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
		n.pending = nil
		if len(pending) == 0 {
			close(n.idle)
			n.idle = nil
			n.mu.Unlock()
			return
		}
		n.mu.Unlock()
		for name, data := range pending {
			if err := writeNote(filepath.Join(d.path, name), data); err != nil {
				d.log.Warn().Err(err).Str("file", name).Msg("could not write a file of the data directory")
			}
		}
	}
}

// writeNote writes in place if it can. A new file takes several times the CPU, and its rename waits for the disk.
func writeNote(path string, data []byte) error {
	info, err := os.Stat(path)
	fitsInPlace := err == nil && info.Size() == int64(len(data)) && len(data) <= pageSize
	if fitsInPlace && writeNow(path, data) == nil {
		return nil
	}
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
