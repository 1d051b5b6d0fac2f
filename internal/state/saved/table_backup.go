package saved

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

// Backup says whether a backup has a state. The zero value is invalid, so that a new state cannot be forgotten.
type Backup int

// The values of Backup.
const (
	BackedUp Backup = iota + 1
	NotBackedUp
)

// Snapshot is the whole content of a state at one moment.
type Snapshot struct {
	File  string // the file in the data directory from which a node loads Data
	Data  []byte
	Count *int // the number of routes, tenants or the like; nil if the state has no such number
}

// A Stream is a snapshot that need not be in memory. It must be closed.
type Stream struct {
	File  string              // as in Snapshot
	Parts []*io.SectionReader // the content, in order
	Files []*os.File          // the files from which the parts read
}

// Close closes the files.
func (s Stream) Close() {
	for _, file := range s.Files {
		_ = file.Close() // it was only read
	}
}

// Stream returns the snapshot as a stream.
func (s Snapshot) Stream() Stream {
	data := io.NewSectionReader(bytes.NewReader(s.Data), 0, int64(len(s.Data)))
	return Stream{File: s.File, Parts: []*io.SectionReader{data}}
}

// Counted returns a Row.Snapshot that adds a count to the snapshot of a file.
func Counted(file *File, count func() int) func() Snapshot {
	return func() Snapshot { return Snapshot{File: file.Name(), Data: file.Snapshot(), Count: new(count())} }
}

// TakeSnapshot returns the state as it is in memory. The row must be BackedUp, and have no OpenSnapshot.
func (r Row) TakeSnapshot() Snapshot {
	if r.Snapshot != nil {
		return r.Snapshot()
	}
	return Snapshot{File: r.File.Name(), Data: r.File.Snapshot()}
}

// ErrUnknown is the error for a snapshot of a state that this release cannot load.
var ErrUnknown = errors.New("this release has no decoder for the state")

// Load merges the data of a Snapshot into the replica, with the decoder that a starting node uses.
func (r Row) Load(snapshot []byte) error {
	if r.Restore != nil {
		return r.Restore(snapshot)
	}
	return r.File.Load(snapshot)
}

// BackedUp returns the rows whose states belong in a backup. It fails if a row does not say whether it is backed up.
func (t *Table) BackedUp() (rows []Row, err error) {
	for _, row := range t.rows {
		switch row.Backup {
		case BackedUp:
			rows = append(rows, row)
		case NotBackedUp:
		default:
			return nil, fmt.Errorf("the row of the state %s does not say whether it is backed up", row.Name)
		}
	}
	return rows, nil
}
